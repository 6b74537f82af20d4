/** The fields with which an item can be in one `Queue` at a time. */
export interface Linked<Item extends Linked<Item>> {
  queue: Queue<Item> | undefined;
  previous: Item | undefined;
  next: Item | undefined;
}

/** A FIFO queue from which any item can be removed in constant time. */
export class Queue<Item extends Linked<Item>> {
  first: Item | undefined;
  #last: Item | undefined;

  /** Moves the item to the end of this queue. */
  push(item: Item): void {
    item.queue?.remove(item);
    item.queue = this;
    item.previous = this.#last;
    if (this.#last === undefined) this.first = item;
    else this.#last.next = item;
    this.#last = item;
  }

  remove(item: Item): void {
    const { previous, next } = item;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    item.queue = undefined;
    item.previous = undefined;
    item.next = undefined;
  }

  /** The visitor may remove the item that it gets. */
  each(visit: (item: Item) => void): void {
    for (let item = this.first; item !== undefined;) {
      const { next } = item;
      visit(item);
      item = next;
    }
  }
}
