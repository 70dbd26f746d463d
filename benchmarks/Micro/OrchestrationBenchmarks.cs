// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Micro.Costs;

namespace Micro;

/// <summary>Measures the time from creating a service until all its task assignments are committed.</summary>
[MemoryDiagnoser]
public class OrchestrationBenchmarks : IDisposable
{
    private Leader _leader = null!;

    /// <summary>The number of replicas.</summary>
    [Params(1_000, 10_000)]
    public int Replicas { get; set; }

    /// <summary>Starts a leader with 1,000 nodes.</summary>
    [IterationSetup]
    public void Setup() => _leader = new Leader();

    /// <summary>Stops the leader.</summary>
    [IterationCleanup]
    public void Dispose()
    {
        _leader.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Creates the service, and runs the leader until it is idle.</summary>
    [Benchmark]
    public void CreateServiceUntilAllAreAssigned() => _leader.CreateService(Replicas);
}
