// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The used parts of a number space. Finds the next free part of any size without reading the other parts.</summary>
/// <remarks>
/// A part has 2ⁿ numbers and starts at a multiple of its size, as in buddy memory allocation. Its length is the number of bits that all its
/// numbers share, as in <c>10.0.1.0/24</c>. The binary tree only has branches with used parts. So its size depends on their number, and not
/// on the size of the number space. Parts can overlap, and a part can be added several times. Not thread-safe.
/// </remarks>
/// <param name="bits">The number of bits of the largest number: 0 to 128.</param>
internal sealed class RangeTree(int bits)
{
    // The value of Branch.LargestFree if the branch has no free part. No part can be that small.
    private const int None = int.MaxValue;

    private Branch? _root;

    /// <summary>Marks a part as used.</summary>
    public void Add(UInt128 first, int length) => _root = Change(_root, 0, first, length, 1);

    /// <summary>Reverts one call of <see cref="Add"/> with the same arguments.</summary>
    public void Remove(UInt128 first, int length) => _root = Change(_root, 0, first, length, -1);

    /// <summary>Whether any number of a part is used.</summary>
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

    /// <summary>Finds the first free part of a length.</summary>
    /// <param name="length">The length of the part.</param>
    /// <param name="from">The lowest possible first number.</param>
    /// <returns>The first number of the part. Null if there is no free part from this number on.</returns>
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

        // How often exactly this part was added.
        public int Uses { get; set; }

        // The length of the largest free part.
        public int LargestFree { get; set; }
    }
}
