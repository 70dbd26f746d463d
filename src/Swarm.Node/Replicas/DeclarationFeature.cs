// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Applies the application's service declarations whenever its node becomes a manager.</summary>
internal sealed class DeclarationFeature(SwarmNode node, ServiceDeclarer declarer, IHostApplicationLifetime lifetime) : HostFeature
{
    public override IEnumerable<string> Problems => declarer.Problem is { Length: > 0 } problem ? [problem] : [];

    public override IEnumerable<string> Notices => declarer.FindHeldReplicas(node);

    internal override void Validate() => declarer.Validate();

    public override async Task OnNodeStartedAsync(CancellationToken cancellationToken)
    {
        RunUntilStop(declarer.FollowRollbacksAsync);
        if (node.Manager is null)
        {
            declarer.CompleteStartup();
            return;
        }

        if (declarer.MustWait(node))
        {
            RunUntilStop(declarer.DeclareInBackgroundAsync);
            return;
        }

        try
        {
            await declarer.WaitForFoundersAsync(node, cancellationToken);
            await declarer.DeclareAsync(node.Client.Services, cancellationToken);
        }
        catch (SwarmException)
        {
            // Don't fail startup. After a power outage, the other managers need this one's vote to elect a leader, and in a new cluster an
            // operator needs a running manager to create missing secrets.
            RunUntilStop(declarer.DeclareInBackgroundAsync);
        }
    }

    internal override void OnPromoted()
    {
        RunUntilStop(declarer.DeclareInBackgroundAsync);
        RunUntilStop(declarer.FollowRollbacksAsync);
    }

    private void RunUntilStop(Func<SwarmNode, CancellationToken, Task> work)
    {
        node.Context.Mailbox.Observe(RunAsync());

        async Task RunAsync()
        {
            try
            {
                await work(node, lifetime.ApplicationStopping);
            }
            catch (OperationCanceledException)
            {
                // The host is stopping.
            }
        }
    }
}
