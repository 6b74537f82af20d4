/** The add-ons of this package by platform, such as `linux-x64`. package.py generates the module. */
export const addons: Record<string, { glibc: string | null; load: () => unknown } | undefined>;
