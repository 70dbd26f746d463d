// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.Loader;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Jobs;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests a host started by the OpenAPI document generator. These tests replace the process's entry assembly.</summary>
[Collection(nameof(WholeProcess))]
public sealed class InspectedHostTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly ConcurrentQueue<JobAttempt> _attempts = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Tool_StartsTheApplicationAlone_RunsNoWaitingJob_AndChangesNoFile()
    {
        // A host that has not started can store jobs, but does not run them.
        using (IHost earlier = Build())
        {
            IJobClient jobs = earlier.Services.GetRequiredService<IJobClient>();
            await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => jobs.EnqueueAsync(new Work())));
        }

        string[] files = ReadFiles();

        await InspectAsync();

        Assert.Empty(_attempts);
        Assert.Equal(files, ReadFiles());
        using IHost later = Build();
        await later.StartAsync();
        await Eventually.TrueAsync(() => _attempts.DistinctBy(static attempt => attempt.JobId).Count() == 5);
        await later.StopAsync();
    }

    [Fact]
    public async Task Tool_BesideTheRunningApplication_DoesNotNeedItsDirectory()
    {
        using IHost running = Build();
        await running.StartAsync();

        await InspectAsync();

        await running.StopAsync();
    }

    [Fact]
    public async Task Tool_WithPeers_DoesNotWaitForThem_AndCreatesNoDirectory()
    {
        await InspectAsync(static node =>
        {
            node.Peers = [AddSwarmNodeTests.FreeAddress(), AddSwarmNodeTests.FreeAddress()];
            node.Addresses.Listen = node.Peers[0];
            node.Secret = PeersTests.Secret;
        });

        Assert.Empty(Directory.GetFileSystemEntries(_temporary.Root));
    }

    // The runtime accepts only a loaded assembly as the entry assembly.
    private static Assembly LoadEmptyAssembly(string name)
    {
        var builder = new PersistedAssemblyBuilder(new AssemblyName(name), typeof(object).Assembly);
        builder.DefineDynamicModule(name);
        using var image = new MemoryStream();
        builder.Save(image);
        image.Position = 0;
        return new AssemblyLoadContext(name).LoadFromStream(image);
    }

    private async Task InspectAsync(Action<SwarmNodeOptions>? configure = null)
    {
        Assembly? entry = Assembly.GetEntryAssembly();
        Assembly.SetEntryAssembly(LoadEmptyAssembly("GetDocument.Insider"));
        try
        {
            using IHost host = Build(configure);
            await host.StartAsync().WaitAsync(TestLimits.Hang);
            Assert.Equal(SwarmNodePhase.New, host.Services.GetRequiredService<SwarmNode>().Status.Phase);
            await host.StopAsync().WaitAsync(TestLimits.Hang);
        }
        finally
        {
            Assembly.SetEntryAssembly(entry);
        }
    }

    private string[] ReadFiles() =>
        [
            .. Directory
                .GetFiles(_temporary.Root, "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal)
                .Select(static file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
        ];

    private IHost Build(Action<SwarmNodeOptions>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddSingleton(_attempts)
            .AddSingleton<CertificateIssuer>(TestIssuer.Instance)
            .AddSwarmNode(node =>
            {
                node.StateDirectory = _temporary.At("node");
                configure?.Invoke(node);
            })
            .AddJob<Work, Handler>();
        return builder.Build();
    }

    private sealed record Work;

    private sealed class Handler(ConcurrentQueue<JobAttempt> attempts) : IJobHandler<Work>
    {
        public Task HandleAsync(Work job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempts.Enqueue(attempt);
            return Task.CompletedTask;
        }
    }
}
