// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace Swarm.Testing;

/// <summary>
/// The history of a simulation as a 64-bit hash. Two runs with the same steps have the same hash. If the hashes differ, compare the
/// <see cref="Lines"/> to find the first difference. Not thread-safe.
/// </summary>
public sealed class SimulationTrace
{
    private readonly XxHash64 _hash = new();
    private List<string>? _lines;

    /// <summary>Gets the hash of all steps and notes until now.</summary>
    public ulong Hash => _hash.GetCurrentHashAsUInt64();

    /// <summary>Gets the notes since <see cref="KeepLines"/> was called. Otherwise empty.</summary>
    public IReadOnlyList<string> Lines => _lines ?? [];

    /// <summary>
    /// Keeps the notes from now on, to find the first difference between two runs. Their number has no limit, so use this only for short
    /// runs.
    /// </summary>
    public void KeepLines() => _lines ??= [];

    /// <summary>Adds a note to the history.</summary>
    /// <param name="line">A text that is the same in every run with this seed.</param>
    public void Note(string line)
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
