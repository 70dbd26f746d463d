// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Samples.Swarmctl;

/// <summary>Finds the nodes that users name.</summary>
internal static class NodeReference
{
    /// <summary>The end of the help of each argument for nodes.</summary>
    public const string SelfHelp = ". 'self' is the node of the manager that swarmctl uses";

    // The same word as in docker.
    private const string Self = "self";

    /// <summary>Finds a node by its id, its name, the first characters of its id, or the word <c>self</c>.</summary>
    /// <param name="run">The run of the command.</param>
    /// <param name="reference">The text of the user.</param>
    /// <exception cref="SwarmException">No node matches, or more than one, or the manager does not report its node.</exception>
    public static async Task<Node> ResolveAsync(Invocation run, string reference) =>
        reference == Self
            ? await run.Client.Nodes.GetAsync(await GetManagerIdAsync(run), run.Cancellation)
            : await run.Client.Nodes.ResolveAsync(reference, run.Cancellation);

    private static async Task<string> GetManagerIdAsync(Invocation run)
    {
        const string Unknown = "this manager does not report its node, so 'self' is unknown. Use a name of 'swarmctl node ls'";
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
