// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Tracks the used blocks in a number space, and finds the next free block of a given size without a full scan.</summary>
/// <remarks>
/// As in a buddy allocator, a block holds 2ⁿ numbers and is aligned to its size. Lengths are prefix lengths, as in <c>10.0.1.0/24</c>. The
/// binary tree is sparse, so it grows with the number of used blocks, not the size of the space. Blocks may overlap or be added more than
/// once. Not thread-safe.
/// </remarks>
/// <param name="bits">The bit width of the numbers, from 0 to 128.</param>
internal sealed class RangeTree(int bits)
{
    // The Branch.LargestFree value for a full branch. Greater than any real prefix length.
    private const int None = int.MaxValue;

    private Branch? _root;

    /// <summary>Marks a block as used.</summary>
    public void Add(UInt128 first, int length) => _root = Change(_root, 0, first, length, 1);

    /// <summary>Undoes one call to <see cref="Add"/> with the same arguments.</summary>
    public void Remove(UInt128 first, int length) => _root = Change(_root, 0, first, length, -1);

    /// <summary>Checks whether any number in a block is in use.</summary>
    public bool Overlaps(UInt128 first, int length)
    {
        Branch? branch = _root;
        for (int depth = 0; branch is not null; depth++)
        {
            if (branch.Uses > 0 || depth == length)
            {
                return true;
            }

            branch = IsUpper(first, depth) ? branch.Upper : branch.Lower;
        }

        return false;
    }

    /// <summary>Finds the first free block with the given prefix length.</summary>
    /// <param name="length">The prefix length.</param>
    /// <param name="from">The number to start searching from.</param>
    /// <returns>The block's first number, or null if no free block is found.</returns>
    public UInt128? FindFree(int length, UInt128 from) => Find(_root, 0, UInt128.Zero, length, from);

    private static int LargestFree(Branch? branch, int depth) => branch?.LargestFree ?? depth;

    private Branch? Change(Branch? branch, int depth, UInt128 first, int length, int change)
    {
        branch ??= new Branch();
        if (depth == length)
        {
            branch.Uses += change;
        }
        else if (IsUpper(first, depth))
        {
            branch.Upper = Change(branch.Upper, depth + 1, first, length, change);
        }
        else
        {
            branch.Lower = Change(branch.Lower, depth + 1, first, length, change);
        }

        if (branch is { Uses: 0, Lower: null, Upper: null })
        {
            return null;
        }

        branch.LargestFree = branch.Uses > 0 ? None : Math.Min(LargestFree(branch.Lower, depth + 1), LargestFree(branch.Upper, depth + 1));
        return branch;
    }

    private UInt128? Find(Branch? branch, int depth, UInt128 first, int length, UInt128 from)
    {
        int width = bits - depth;
        UInt128 last = first | (width == 0 ? UInt128.Zero : UInt128.MaxValue >> (128 - width));
        if (last < from || LargestFree(branch, depth) > length)
        {
            return null;
        }

        if (depth == length)
        {
            return first >= from ? first : null;
        }

        return Find(branch?.Lower, depth + 1, first, length, from)
            ?? Find(branch?.Upper, depth + 1, first | (UInt128.One << (width - 1)), length, from);
    }

    private bool IsUpper(UInt128 number, int depth) => ((number >> (bits - 1 - depth)) & UInt128.One) != UInt128.Zero;

    private sealed class Branch
    {
        public Branch? Lower { get; set; }

        public Branch? Upper { get; set; }

        // The reference count for this exact block.
        public int Uses { get; set; }

        // The prefix length of the largest free block.
        public int LargestFree { get; set; }
    }
}
