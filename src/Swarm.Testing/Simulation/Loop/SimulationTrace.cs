// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace Swarm.Testing;

/// <summary>
/// Records a simulation's history as a 64-bit hash, which is equal for identical runs. If two hashes differ, compare <see cref="Lines"/> to
/// find where the runs diverge. This type is not thread-safe.
/// </summary>
public sealed class SimulationTrace
{
    private readonly XxHash64 _hash = new();
    private List<string>? _lines;

    /// <summary>Gets the hash of all steps and notes so far.</summary>
    public ulong Hash => _hash.GetCurrentHashAsUInt64();

    /// <summary>Gets the recorded notes. The list is empty unless <see cref="KeepLines"/> has been called.</summary>
    public IReadOnlyList<string> Lines => _lines ?? [];

    /// <summary>
    /// Starts retaining notes so that two runs can be compared. Memory use is unbounded, so use this only for short runs.
    /// </summary>
    public void KeepLines() => _lines ??= [];

    /// <summary>Adds a note to the history.</summary>
    /// <param name="line">The note, which must be deterministic for a given seed.</param>
    public void Record(string line)
    {
        _hash.Append(Encoding.UTF8.GetBytes(line));
        _lines?.Add(line);
    }

    internal void Add(DateTimeOffset now, int who)
    {
        Span<byte> step = stackalloc byte[12];
        BinaryPrimitives.WriteInt64LittleEndian(step, now.UtcTicks);
        BinaryPrimitives.WriteInt32LittleEndian(step[8..], who);
        _hash.Append(step);
    }
}
