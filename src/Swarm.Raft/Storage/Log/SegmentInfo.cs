// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Describes a segment file.</summary>
/// <param name="number">The segment number.</param>
/// <param name="path">The file.</param>
/// <param name="baseIndex">
/// The log's last index when the segment was created. Earlier segments are needed only for entries up to this index.
/// </param>
internal sealed class SegmentInfo(ulong number, string path, ulong baseIndex)
{
    private readonly List<uint> _keys = [];

    internal ulong Number { get; } = number;

    internal string Path { get; } = path;

    internal ulong BaseIndex { get; } = baseIndex;

    internal long Length { get; set; }

    /// <summary>The ids of the keys that encrypt its records.</summary>
    internal IReadOnlyList<uint> Keys => _keys;

    internal void AddKey(uint key)
    {
        // The key is almost always the same as for the previous record.
        if (_keys.Count == 0 || (_keys[^1] != key && !_keys.Contains(key)))
        {
            _keys.Add(key);
        }
    }
}
