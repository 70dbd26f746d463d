// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Options;
using Swarm.Hosting;
using Swarm.Jobs;

namespace Swarm.Samples.Shop;

/// <summary>A job that sends the email for an order.</summary>
internal sealed record SendMail(int Order);

/// <summary>Simulates sending an email, then notifies the browsers connected to any host.</summary>
internal sealed class MailHandler(IHubContext<LiveHub> live, IOptions<SwarmNodeOptions> node) : IJobHandler<SendMail>
{
    private static readonly TimeSpan SendTime = TimeSpan.FromMilliseconds(50);

    public async Task HandleAsync(SendMail job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        if (job.Order <= 0)
        {
            throw new PermanentJobException($"Order {job.Order} does not exist.");
        }

        await Task.Delay(SendTime, cancellationToken);
        Console.WriteLine($"mail {job.Order}");
        await live.Clients.All.SendAsync("news", $"{node.Value.Hostname} sent the email for order {job.Order}", cancellationToken);
    }
}
