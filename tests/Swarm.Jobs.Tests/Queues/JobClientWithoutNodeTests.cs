// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests an application that enqueues jobs over TLS with a client file.</summary>
public sealed class JobClientWithoutNodeTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Client_EnqueuesAndReadsStates_ButNothingElse_UntilItIsRevoked()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSwarmNode(node => node.StateDirectory = _temporary.At("node")).AddJob<Mail, Handler>();
        using IHost host = builder.Build();
        await host.StartAsync();
        SwarmClient admin = host.Services.GetRequiredService<SwarmClient>();
        ClientFile file = await admin.Clients.CreateRestrictedAsync("importer");
        await using ServiceProvider program = new ServiceCollection()
            .AddSwarmJobClient(file)
            .AddJobSender<Mail>()
            .Services.BuildServiceProvider();
        IJobClient jobs = program.GetRequiredService<IJobClient>();
        IJobManager manager = program.GetRequiredService<IJobManager>();
        await using SwarmClient other = SwarmClient.Connect(file);

        IReadOnlyList<EnqueueResult> results = await jobs.EnqueueManyAsync(
            Enumerable.Range(0, 50).Select(static i => new Mail($"{i % 49}")),
            static m => new() { UniqueKey = m.To }
        );
        await host.Services.GetRequiredService<IJobManager>().WaitAsync("mail:7");

        Assert.Equal(EnqueueOutcome.AlreadyExists, results[^1].Outcome);
        Assert.Equal(JobState.Succeeded, (await manager.FindAsync("mail:7"))!.State);
        var get = new ClaimCommands
        {
            Commands =
            {
                new ClaimCommand
                {
                    Work = "job/mail",
                    Key = "7",
                    Get = new(),
                },
            },
        };
        Assert.Empty((await new Api.Ext.Claims.ClaimsClient(other.Invoker).WriteAsync(get)).Results[0].Claim.Job.Result);
        await AssertDeniedAsync(() => manager.WaitAsync("mail:7"));
        await AssertDeniedAsync(() => manager.DeleteAsync("mail:7"));
        await AssertDeniedAsync(() => jobs.EnqueueAsync(new Mail("a"), new() { UniqueKey = "7", OnConflict = OnConflict.Replace }));
        await AssertDeniedAsync(() => jobs.EnqueueAsync(new Mail("a"), new() { UniqueKey = "7", UniqueUntil = UniqueUntil.Started }));
        await AssertDeniedAsync(() => program.GetRequiredService<IJobBatches>().Get("mail:7").CloseAsync());
        await AssertDeniedAsync(() => program.GetRequiredService<IJobSchedules>().SetAsync("a", "@daily", new Mail("a")));
        await AssertDeniedAsync(() => other.Nodes.ListAsync());
        await AssertDeniedAsync(() => other.Work.ListAsync());
        Assert.True(Assert.Single(await admin.Clients.ListAsync()) is { Restricted: true, ReadOnly: false });
        await admin.Clients.RevokeAsync("importer");
        await AssertDeniedAsync(() => jobs.EnqueueAsync(new Mail("late")));
        await host.StopAsync();
    }

    [Fact]
    public async Task ClientThatMayOnlyRead_GetsNoDataOfJobs()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSwarmNode(node => node.StateDirectory = _temporary.At("node")).AddJob<Mail, Handler>();
        using IHost host = builder.Build();
        await host.StartAsync();
        SwarmClient admin = host.Services.GetRequiredService<SwarmClient>();
        await host.Services.GetRequiredService<IJobClient>().EnqueueAndWaitAsync(new Mail("secret"), new() { UniqueKey = "a" });
        await host.Services.GetRequiredService<IJobSchedules>().SetAsync("a", "@daily", new Mail("secret"));
        await using SwarmClient reader = SwarmClient.Connect(await admin.Clients.CreateAsync("reader", isReadOnly: true));

        Assert.All(await ReadAllAsync(admin), static bytes => Assert.True(bytes.AsSpan().IndexOf("secret"u8) >= 0));
        Assert.All(await ReadAllAsync(reader), static bytes => Assert.Equal(-1, bytes.AsSpan().IndexOf("secret"u8)));
        await host.StopAsync();

        static async Task<byte[][]> ReadAllAsync(SwarmClient client)
        {
            var control = new Api.Control.ControlClient(client.Invoker);
            var history = new JobHistory.JobHistoryClient(client.Invoker);
            return
            [
                (await history.GetJobAsync(new() { Work = "job/mail", Key = "a" })).ToByteArray(),
                (await control.ListResourcesAsync(new())).ToByteArray(),
                (await control.GetResourceAsync(new() { ResourceId = "job/mail/a" })).ToByteArray(),
            ];
        }
    }

    private static async Task AssertDeniedAsync(Func<Task> call) =>
        Assert.Equal(SwarmErrorCode.PermissionDenied, (await Assert.ThrowsAsync<SwarmException>(call)).Code);

    private sealed record Mail(string To);

    private sealed class Handler : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempt.SetResultText("secret");
            return Task.CompletedTask;
        }
    }
}
