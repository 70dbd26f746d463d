// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Load.Hosts;

/// <summary>Swarm with one queue. Each process is a manager. Without peers, it is a single host with default node options.</summary>
internal class SwarmJobHost(string directory, string? address = null, string? peers = null) : JobHost
{
    protected override void Configure(HostApplicationBuilder builder) => AddNode(builder);

    protected ISwarmBuilder AddNode(HostApplicationBuilder builder, int concurrency = 100) =>
        builder
            .Services.AddSwarmNode(node =>
            {
                node.StateDirectory = directory;
                if (address is not null && peers is not null)
                {
                    node.Hostname = Path.GetFileName(directory);
                    node.Addresses.Listen = address;
                    node.Peers = peers.Split(',');
                    node.Secret = "0123456789abcdefghijklmnopqrstuvwxyz";
                }
            })
            .AddJobQueue(JobQueueOptions.DefaultName, queue => queue.Concurrency = concurrency)
            .AddJob<Mail, Handler>();

    protected override async Task EnqueueAsync(int requests, Func<Mail> create)
    {
        IJobClient jobs = Services.GetRequiredService<IJobClient>();
        for (int i = 0; i < requests; i++)
        {
            await jobs.EnqueueAsync(create());
        }
    }

    private sealed class Handler : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            Record(job);
            return Task.CompletedTask;
        }
    }
}
