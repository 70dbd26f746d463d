// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Grpc.Core;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Samples.Swarmctl;

/// <summary>Resolves node references given on the command line.</summary>
internal static class NodeReference
{
    /// <summary>The help text appended to every node argument.</summary>
    public const string SelfHelp = ". Use 'self' for the manager that swarmctl is connected to";

    // Matches Docker's keyword.
    private const string Self = "self";

    /// <summary>Finds a node by ID, name, ID prefix or the keyword <c>self</c>.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="reference">The reference as the user typed it.</param>
    /// <exception cref="SwarmException">
    /// The reference is unknown or ambiguous, or it is <c>self</c> and the manager doesn't report its node ID.
    /// </exception>
    public static async Task<Node> ResolveAsync(Invocation run, string reference) =>
        reference == Self
            ? await run.Client.Nodes.GetAsync(await GetManagerIdAsync(run), run.Cancellation)
            : await run.Client.Nodes.ResolveAsync(reference, run.Cancellation);

    /// <summary>Gets the ID of the node that a flag names, or null if the flag was omitted.</summary>
    public static async Task<string?> FindIdAsync(Invocation run, Option<string?> flag) =>
        run.Get(flag) is { } reference ? (await ResolveAsync(run, reference)).Id : null;

    private static async Task<string> GetManagerIdAsync(Invocation run)
    {
        const string Unknown = "cannot resolve 'self' because this manager does not report its node. Use a name from 'swarmctl node ls'";
        try
        {
            Api.Ext.CapabilitiesResponse manager = await new Api.Ext.Peer.PeerClient(run.Client.Invoker).CapabilitiesAsync(
                new Api.Ext.CapabilitiesRequest(),
                cancellationToken: run.Cancellation
            );
            return manager.NodeId;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, Unknown, e);
        }
        catch (RpcException e)
        {
            run.Cancellation.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }
}
