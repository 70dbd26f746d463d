// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Runtime.Process;

/// <summary>A range of user ids. The groups with the same ids belong to it, too.</summary>
/// <param name="First">The first id.</param>
/// <param name="Count">The number of ids.</param>
internal readonly record struct UserRange(uint First, uint Count)
{
    /// <summary>Whether a map of a user namespace contains the complete range.</summary>
    public bool IsIn(string map)
    {
        // Each line contains the first id, the first id outside of the namespace, and the number of ids.
        (ulong first, ulong end) = (First, (ulong)First + Count);
        return map.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Select(static words => (First: Number(words[0]), Count: Number(words[2])))
            .Any(part => part.First <= first && part.First + part.Count >= end);
    }

    /// <summary>Whether an id is in this range.</summary>
    public bool Contains(uint id) => id >= First && id - First < Count;

    /// <summary>Selects an id by the hash of a text.</summary>
    public uint Select(string text) =>
        First + (BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text))) % Count);

    private static ulong Number(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);
}
