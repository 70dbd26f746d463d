// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// The operator of <see cref="SimulatedManagers"/>. It retries each command until a manager accepts or rejects it, even if the node
/// restarts in the meantime. Commands for the same node run sequentially.
/// </summary>
/// <param name="mailbox">Runs the commands.</param>
/// <param name="network">The operator's host on the network.</param>
internal sealed class SimulatedOperator(SimulatedManagers cluster, Mailbox mailbox, InMemoryHost network)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Promotes or demotes a node. If the node is outside the cluster, it joins in this role.</summary>
    public void SetRole(SimulatedNode node, NodeRole role) =>
        Run(node, () => node.IsRemoved || node.Id.Length == 0 ? JoinAsync(node, role) : SetRoleAsync(node, role));

    /// <summary>Makes a node leave the cluster and rejoin.</summary>
    public void JoinAgain(SimulatedNode node, NodeRole role) => Run(node, () => JoinAsync(node, role));

    /// <summary>Rejoins a node that has lost its state directory, with the same options as before.</summary>
    public void JoinAfterLoss(SimulatedNode node) => Run(node, () => JoinAfterLossAsync(node));

    /// <summary>Gets the names of all objects that a manager has acknowledged.</summary>
    public ISet<string> Written { get; } = new SortedSet<string>(StringComparer.Ordinal);

    /// <summary>Gets the last write.</summary>
    public Task Writing { get; private set; } = Task.CompletedTask;

    /// <summary>Gets the last error that made the operator retry a call.</summary>
    public string LastError { get; private set; } = "";

    /// <summary>Creates an object.</summary>
    public void Write(string name) =>
        Write(
            client =>
                client.Configs.CreateAsync(
                    new ConfigSpec
                    {
                        Annotations = new Annotations { Name = name },
                        Data = ByteString.CopyFromUtf8(name),
                    }
                ),
            SwarmErrorCode.AlreadyExists,
            () => Written.Add(name)
        );

    /// <summary>Retries a write until a manager accepts it. Each write waits for the previous one.</summary>
    /// <param name="repeated">The error code that indicates that an earlier attempt succeeded.</param>
    /// <param name="accepted">Called after the write.</param>
    public void Write(Func<SwarmClient, Task> write, SwarmErrorCode repeated, Action? accepted = null)
    {
        Task before = Writing;
        Writing = mailbox.RunAsync(async () =>
        {
            await before;
            await CallAsync(write, repeated);
            accepted?.Invoke();
        });
    }

    /// <summary>Removes a running node from the cluster. A manager is demoted first.</summary>
    public void Remove(SimulatedNode node) => Run(node, () => RemoveAsync(node));

    private void Run(SimulatedNode node, Func<Task> command)
    {
        Task before = node.Command;
        node.Command = mailbox.RunAsync(async () =>
        {
            await before;
            await command();
        });
    }

    private async Task SetRoleAsync(SimulatedNode node, NodeRole role)
    {
        SwarmException? rejection = await CallAsync(
            client => client.Nodes.UpdateAsync(node.Id, spec => spec.DesiredRole = role),
            SwarmErrorCode.FailedPrecondition
        );
        if (rejection is null)
        {
            if (node.Role != role)
            {
                cluster.CountEffect(role == NodeRole.Manager ? SimulatedActionKind.Promote : SimulatedActionKind.Demote);
            }

            node.Role = role;
            cluster.Note($"{node.Name} must be a {role}");
            return;
        }

        cluster.Note($"{node.Name} cannot become a {role}: {rejection.Message}");
        if (role != node.Role)
        {
            // An earlier attempt had an unknown outcome, and may still change the role.
            await SetRoleAsync(node, node.Role);
        }
    }

    private async Task RemoveAsync(SimulatedNode node)
    {
        if (node.IsRemoved)
        {
            return;
        }

        await SetRoleAsync(node, NodeRole.Worker);
        if (node.Role == NodeRole.Worker)
        {
            // The managers reject this until the node is no longer a member of the Raft group.
            await CallAsync(client => client.Nodes.RemoveAsync(node.Id, force: true), SwarmErrorCode.NotFound);
            node.IsRemoved = true;
            cluster.CountEffect(SimulatedActionKind.Remove);
            cluster.Note($"{node.Name} was removed");
        }
    }

    private async Task JoinAsync(SimulatedNode node, NodeRole role)
    {
        bool wasMember = node.Id.Length > 0;
        if (wasMember && !await LeaveAsync(node))
        {
            // Either the cluster needs this manager, or no manager responded. In the latter case, the demotion may still take effect.
            await SetRoleAsync(node, node.Role);
            return;
        }

        while (!await TryJoinAsync(node, role))
        {
            await Task.Delay(RetryDelay, mailbox.Time);
        }

        node.Id = node.Node.NodeId;
        node.Role = role;
        node.IsRemoved = false;
        if (wasMember)
        {
            cluster.CountEffect(SimulatedActionKind.JoinAgain);
        }

        cluster.Note($"{node.Name} joined as {role} {node.Id}");
    }

    private async Task JoinAfterLossAsync(SimulatedNode node)
    {
        string former = node.Id;
        while (!await TryJoinAsync(node, node.Role))
        {
            await Task.Delay(RetryDelay, mailbox.Time);
        }

        node.Id = node.Node.NodeId;
        cluster.CountEffect(SimulatedActionKind.LoseDirectory);
        cluster.Note($"{node.Name} joined again as {node.Role} {node.Id}");

        while (cluster.FindLeader() is null)
        {
            await Task.Delay(RetryDelay, mailbox.Time);
        }

        // If the node also has a new address, the managers cannot tell that it replaces its former member.
        if (node.Role == NodeRole.Manager && cluster.FindLeader()!.Node.Lifecycle.Consensus!.Members.FindByNode(former) is not null)
        {
            cluster.Note($"{former} must be a {NodeRole.Worker}");
            await CallAsync(
                client => client.Nodes.UpdateAsync(former, static spec => spec.DesiredRole = NodeRole.Worker),
                SwarmErrorCode.NotFound
            );
        }
    }

    private async Task<bool> LeaveAsync(SimulatedNode node)
    {
        try
        {
            do
            {
                await WaitForStartAsync(node);
            } while (
                node.Node.Status.State != SwarmNodeState.NoCluster && !await WaitAsync(node, node.Node.LeaveAsync(force: node.IsRemoved))
            );
            cluster.Note($"{node.Name} left");
            return true;
        }
        catch (SwarmException e)
        {
            cluster.Note($"{node.Name} cannot leave: {e.Message}");
            return false;
        }
    }

    private async Task<bool> TryJoinAsync(SimulatedNode node, NodeRole role)
    {
        await WaitForStartAsync(node);
        SwarmNodeState state = node.Node.Status.State;
        if (state == SwarmNodeState.Failed)
        {
            // The other managers accepted this manager, but it could not start. It resumes after a restart.
            cluster.Restart(node, isNoticed: true);
            return false;
        }

        if (state is SwarmNodeState.Worker or SwarmNodeState.Manager)
        {
            return true;
        }

        try
        {
            if (cluster.FindLeader() is { } leader)
            {
                JoinTokens tokens = leader.Node.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens;
                string token = role == NodeRole.Manager ? tokens.Manager : tokens.Worker;
                return await WaitAsync(node, node.Node.JoinAsync(leader.Endpoint, token));
            }
        }
        catch (SwarmException e)
        {
            cluster.Note($"{node.Name} cannot join: {e.Message}");
        }

        return false;
    }

    // Tries each manager in turn until one accepts the call or rejects it with the given code.
    private async Task<SwarmException?> CallAsync(Func<SwarmClient, Task> call, SwarmErrorCode rejection)
    {
        for (int next = 0; ; next++)
        {
            // The list is empty while the only manager is restarting.
            SimulatedNode[] managers = [.. cluster.Machines.Where(static n => n.Node.Role == NodeRole.Manager)];
            if (managers.Length > 0)
            {
                SimulatedNode manager = managers[next % managers.Length];
                await using IRpcConnection connection = network
                    .CreateConnector(RpcTrust.Mutual(manager.Node.Credentials))
                    .Connect(manager.Endpoint, SwarmRoleNames.Manager);
                try
                {
                    await call(new SwarmClient(connection.Invoker, mailbox.Time, CallTimeout));
                    return null;
                }
                catch (SwarmException e) when (e.Code == rejection)
                {
                    return e;
                }
                catch (SwarmException e)
                {
                    // There is currently no leader, or the outcome is unknown.
                    LastError = e.Message;
                }
            }

            await Task.Delay(RetryDelay, mailbox.Time);
        }
    }

    private async Task WaitForStartAsync(SimulatedNode node)
    {
        while (!await WaitAsync(node, node.Started))
        {
            // The node restarted during startup.
        }
    }

    // Waits for a call to a node. Returns false if the node restarted, in which case the call never completes.
    private async Task<bool> WaitAsync(SimulatedNode node, Task call)
    {
        SimulatedHost host = node.Host;
        while (!call.IsCompleted)
        {
            if (node.Host != host)
            {
                return false;
            }

            await Task.Delay(CheckInterval, mailbox.Time);
        }

        await call;
        return true;
    }
}
