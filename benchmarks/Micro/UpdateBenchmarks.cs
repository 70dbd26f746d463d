// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Micro.Costs;
using Swarm.Api.Objects;

namespace Micro;

/// <summary>Measures a single object update from command to commit, with all controllers running.</summary>
[MemoryDiagnoser]
public class UpdateBenchmarks : IDisposable
{
    private readonly Leader _leader = new();

    /// <summary>Creates a config.</summary>
    [GlobalSetup]
    public void Start() => _leader.Run(static tx => tx.Create(new Config { Id = "config", Spec = new() }));

    /// <summary>Stops the leader.</summary>
    [GlobalCleanup]
    public void Dispose()
    {
        _leader.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Writes the config again.</summary>
    [Benchmark]
    public void UpdateOneObject() => _leader.Run(static tx => tx.Update(tx.Get<Config>("config")!.ShallowCopy()));
}
