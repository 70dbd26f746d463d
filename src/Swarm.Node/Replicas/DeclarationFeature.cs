// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Writes the services that the application has declared, each time its node becomes a manager.</summary>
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
            declarer.EndStart();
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
            // The node must continue. After a power failure, the first manager has no leader, and the others need its vote. In a new
            // cluster, an operator can create secrets only while a manager runs.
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
