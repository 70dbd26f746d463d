// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;

namespace Swarm.Testing.Tests;

/// <summary>Tests secrets whose data comes from a driver, in clusters whose leader is killed.</summary>
public sealed class SecretDriverTests
{
    private readonly ConcurrentDictionary<string, string> _read = new(StringComparer.Ordinal);
    private readonly Vault _vault = new();

    [Fact]
    public async Task KillAsync_Leader_TasksStillGetTheirOwnData()
    {
        await using TestCluster cluster = await StartAsync();
        await CreateAsync(cluster);
        await cluster.ConvergeAsync();
        AssertData(cluster, 4);

        await cluster.KillAsync(cluster.Leader);
        await cluster.ConvergeAsync();

        AssertData(cluster, 4);
    }

    [Fact]
    public async Task Driver_FailsAndWorksAgain_TheServiceStarts()
    {
        await using TestCluster cluster = await StartAsync();
        _vault.Error = "the vault is locked";
        await CreateAsync(cluster);
        await cluster.WaitUntilAsync("a task shows the reason", static s =>
            s.All<ClusterTask>().Any(static t => t.Status.Err.Contains("the vault is locked", StringComparison.Ordinal))
        );
        Assert.Empty(_read);

        _vault.Error = "";
        await cluster.ConvergeAsync();

        AssertData(cluster, 4);
    }

    private static async Task CreateAsync(TestCluster cluster)
    {
        await cluster.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "password" },
                Driver = new Driver { Name = "vault" },
            }
        );
        await cluster.Client.Services.CreateAsync(
            Swarm.Core.ServiceBuilder.Replicated("reader", 4).Work(static work => work.Name("reader").Secret("password"))
        );
    }

    private void AssertData(TestCluster cluster, int tasks)
    {
        ClusterTask[] running = [.. cluster.State.All<ClusterTask>().Where(static t => t.DesiredState == TaskState.Running)];
        Assert.Equal(tasks, running.Length);
        Assert.All(running, t => Assert.Equal("for " + t.Id, _read[t.Id]));
    }

    private Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Workers = 1,
                Time = new FakeTimeProvider(),
                ConfigureNode = node =>
                {
                    node.Services.AddSingleton(_vault);
                    node.AddSecretDriver<VaultDriver>("vault")
                        .UseInProcessExecutor(executor => executor.Register("reader", (context, stop) =>
                            {
                                _read[context.Task.Id] = Encoding.UTF8.GetString(context.GetSecret("password")!.Value.Span);
                                return Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop);
                            }));
                },
            }
        );

    private sealed class Vault
    {
        public string Error { get; set; } = "";
    }

    private sealed class VaultDriver(Vault vault) : ISecretDriver
    {
        public Task<ReadOnlyMemory<byte>> GetSecretAsync(SecretSpec secret, ClusterTask task, CancellationToken cancellationToken) =>
            vault.Error.Length > 0
                ? throw new InvalidOperationException(vault.Error)
                : Task.FromResult<ReadOnlyMemory<byte>>(Encoding.UTF8.GetBytes("for " + task.Id));
    }
}
