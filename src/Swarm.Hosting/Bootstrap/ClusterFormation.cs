// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Checks whether a node of a declared cluster may create the cluster, and lets the other nodes wait for the cluster and join it. Used only
/// in the node's mailbox.
/// </summary>
internal sealed class ClusterFormation(NodeContext context, SwarmNodeOptions options, SwarmNodeDependencies dependencies)
{
    // A manager on a busy machine can respond late. If its response is missed, a second cluster can begin.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbesTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(10);

    private readonly string _name = options.NodeName;
    private string _waitReason = "";

    public bool IsFirst => string.Equals(_name, options.FirstNode, StringComparison.OrdinalIgnoreCase);

    private string FirstNodeName => options.FirstNode.Length > 0 ? $"node '{options.FirstNode}'" : "another node";

    private string NoTokenReason =>
        dependencies.JoinTokens is JoinFile file
            ? $"there is no join token in {file.FullPath} yet"
                + (
                    options.FirstNode.Length > 0
                        ? ""
                        : $". If this node must create the cluster, set SwarmNodeOptions.FirstNode to '{_name}'"
                )
            : "there is no join token yet";

    private string NoManagerReason =>
        dependencies.Discovery switch
        {
            JoinFile file => $"there is no manager in {file.FullPath} yet",
            DnsManagerDiscovery dns => $"the DNS name {dns.Name} has no address yet",
            _ => "no manager is known yet",
        };

    private static SwarmException Rejected(string message) => new(SwarmErrorCode.FailedPrecondition, message);

    // Without these sources, the node would wait for something that can never arrive.
    private void RequireSources(JoinToken? configuredToken)
    {
        if (configuredToken is null && dependencies.JoinTokens is null)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "this node has no source for the join token. Set SwarmNodeOptions.JoinFile or JoinToken, or call UseJoinTokens(…)."
            );
        }

        if (options.JoinAddress.Length == 0 && dependencies.Discovery is null)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "this node has no source for the addresses of the managers. "
                    + "Set SwarmNodeOptions.JoinFile or JoinAddress, or call UseManagers(…) or UseManagersFromDns(…)."
            );
        }
    }

    /// <summary>Throws if the stored identity of this node belongs to another cluster than the declared one.</summary>
    public void RequireSameCluster(NodeCredentials known)
    {
        if (known.Role == NodeRole.Manager && !IsFirst && options.FirstNode.Length > 0 && dependencies.Identity.LoadRoot() is not null)
        {
            throw Rejected(
                $"this node '{_name}' created cluster {known.Organization}, but FirstNode is '{options.FirstNode}'. "
                    + "This would lead to two clusters. "
                    + $"Set FirstNode to '{_name}' again, or empty the state directory of this node so that it joins."
            );
        }

        if (IsFirst && dependencies.Identity.LoadClusterMarker() is { } marker && marker.ClusterId != known.Organization)
        {
            throw Rejected(
                $"the state directory belongs to cluster {known.Organization}, "
                    + $"but this node created cluster {marker.ClusterId} (see {marker.Location}). "
                    + "Use the state directory of this node, or delete that file."
            );
        }
    }

    /// <summary>Finds out whether the cluster already exists, although this node has no data of it.</summary>
    /// <returns>True if another manager responds, so that this node can join again. False if there is no sign of a cluster.</returns>
    /// <exception cref="SwarmException">There is a sign that this node has already created the cluster, but it cannot join.</exception>
    public async Task<bool> HasClusterAsync(JoinToken? configuredToken, CancellationToken cancellationToken)
    {
        const string Lost = "but its state directory is empty. The node does not create a second cluster";
        const string Restore = "If other managers exist, start them. Otherwise, restore the state directory";
        string? token = await FindTokenAsync(configuredToken, cancellationToken);
        string? manager = await FindManagerAsync(cancellationToken);
        if (manager is not null)
        {
            return token is not null
                ? true
                : throw Rejected(
                    $"a manager responds at {manager}. So node '{_name}' has already created the cluster, {Lost}. "
                        + "So that it joins again, set SwarmNodeOptions.JoinToken."
                );
        }

        if (dependencies.Identity.LoadClusterMarker() is { } marker)
        {
            throw Rejected(
                $"this node already created cluster {marker.ClusterId}, {Lost}. {Restore}. "
                    + $"Or, for a new cluster, empty the other state directories and delete {marker.Location}"
                    + (token is null ? "." : $" and the join token ({token}).")
            );
        }

        return token is null
            ? false
            : throw Rejected(
                $"there is already a join token ({token}). So node '{_name}' has already created the cluster, {Lost}. {Restore}. "
                    + "Or, for a new cluster, empty the other state directories and delete the token."
            );
    }

    private async Task<string?> FindManagerAsync(CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(ProbesTimeout, dependencies.Mailboxes.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        foreach (string address in await FindManagersAsync(cancellationToken))
        {
            if (await IsReachableAsync(address, linked.Token))
            {
                return address;
            }

            cancellationToken.ThrowIfCancellationRequested();
        }

        return null;
    }

    private async Task<IReadOnlyList<string>> FindManagersAsync(CancellationToken cancellationToken)
    {
        IEnumerable<string> found = options.JoinAddresses;
        if (dependencies.Discovery is { } discovery)
        {
            found = found.Concat(await discovery.GetManagersAsync(cancellationToken)).Distinct();
        }

        return [.. found.Take(SwarmNodeOptions.MaxManagers)];
    }

    /// <summary>Returns the place of the existing join token, for error messages. Null: there is no token.</summary>
    private async Task<string?> FindTokenAsync(JoinToken? configuredToken, CancellationToken cancellationToken)
    {
        if (configuredToken is not null)
        {
            return "SwarmNodeOptions.JoinToken";
        }

        if (dependencies.JoinTokens is not { } tokens || await tokens.GetTokenAsync(cancellationToken) is null)
        {
            return null;
        }

        if (tokens is JoinFile file)
        {
            return file.FullPath;
        }

        return "from the provider of join tokens";
    }

    private async Task<bool> IsReachableAsync(string address, CancellationToken cancellationToken)
    {
        try
        {
            await using IRpcConnection connection = dependencies
                .Transport.CreateConnector(RpcTrust.Unverified)
                .Connect(address, SwarmRoleNames.CertificateAuthority);
            var call = new CallOptions(
                deadline: dependencies.Mailboxes.Time.GetUtcNow().UtcDateTime + ProbeTimeout,
                cancellationToken: cancellationToken
            );
            await new CA.CAClient(connection.Invoker).GetRootCACertificateAsync(new GetRootCACertificateRequest(), call);
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    /// <summary>Waits until there is a token and a manager that accepts it, then joins the cluster.</summary>
    public async Task<NodeCredentials> WaitAndJoinAsync(JoinToken? configuredToken, CancellationToken cancellationToken)
    {
        RequireSources(configuredToken);
        using var limit = new CancellationTokenSource(options.ClusterTimeout, dependencies.Mailboxes.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        var delay = new ExponentialBackoff(dependencies.Mailboxes.Time, FirstRetryDelay, MaxRetryDelay);
        try
        {
            while (true)
            {
                if (await TryJoinAsync(configuredToken, linked.Token) is { } joined)
                {
                    return joined;
                }

                await Task.Delay(delay.Next(), dependencies.Mailboxes.Time, linked.Token);
            }
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"node '{_name}' waited {options.ClusterTimeout.TotalSeconds:0} s for the cluster of {FirstNodeName}: " + _waitReason
            );
        }
    }

    private async Task<NodeCredentials?> TryJoinAsync(JoinToken? configuredToken, CancellationToken cancellationToken)
    {
        try
        {
            JoinToken? token = configuredToken;
            if (token is null && dependencies.JoinTokens is { } tokens && await tokens.GetTokenAsync(cancellationToken) is { } text)
            {
                token = JoinToken.Parse(text);
            }

            IReadOnlyList<string> found = await FindManagersAsync(cancellationToken);
            if (token is null || found.Count == 0)
            {
                SetWaitReason(token is null ? NoTokenReason : NoManagerReason);
                return null;
            }

            var join = new JoinOptions
            {
                Token = token,
                Availability = options.Availability,
                MaxTries = Math.Max(2, found.Count),
            };
            return await context.JoinAsync(found, join, cancellationToken);
        }
        catch (SwarmException e) when (IsRetryable(e.Code, configuredToken is null))
        {
            SetWaitReason(e.Message);
            return null;
        }
    }

    // A token from a provider can belong to an earlier cluster, until the first node has written the new token.
    private static bool IsRetryable(SwarmErrorCode code, bool tokenMayChange) =>
        code switch
        {
            SwarmErrorCode.Unavailable or SwarmErrorCode.DeadlineExceeded or SwarmErrorCode.Aborted or SwarmErrorCode.NotLeader => true,
            SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unauthenticated or SwarmErrorCode.FailedPrecondition => tokenMayChange,
            _ => false,
        };

    private void SetWaitReason(string what)
    {
        if (_waitReason != what)
        {
            _waitReason = what;
            context.ReportWait($"waiting for the cluster that {FirstNodeName} creates: {what}");
            HostingLog.Waits(context.Logger, FirstNodeName, what);
        }
    }
}
