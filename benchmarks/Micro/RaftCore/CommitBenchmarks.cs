// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;

namespace Micro.RaftCore;

/// <summary>Measures the Raft core's time and allocations per proposal, summed across all three members.</summary>
[MemoryDiagnoser]
public class CommitBenchmarks
{
    private const int Proposals = 64 * 1024;
    private Group? _group;

    /// <summary>Gets or sets the number of proposals made before any messages are sent.</summary>
    [Params(1, 64, 1024)]
    public int Batch { get; set; }

    /// <summary>Creates a group with a leader.</summary>
    [GlobalSetup]
    public void Begin() => _group = new Group();

    /// <summary>Proposes 128 bytes, and waits until all members have committed and applied them.</summary>
    [Benchmark(OperationsPerInvoke = Proposals)]
    public ulong Commit()
    {
        _group!.Commit(Proposals, Batch);
        return _group.Applied;
    }
}
