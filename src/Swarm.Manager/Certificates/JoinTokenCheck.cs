// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>Validates join tokens.</summary>
internal static class JoinTokenCheck
{
    /// <summary>Gets the role that a token grants to a new node.</summary>
    /// <param name="reservation">The name that the node is reserved for, or an empty string.</param>
    /// <exception cref="SwarmException">The token is not valid for this cluster.</exception>
    public static NodeRole GetRole(Cluster? cluster, string token, string reservation = "")
    {
        RootCA root = cluster?.RootCa
            ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the cluster is not initialized yet. Try again in a moment");
        JoinTokens tokens = root.JoinTokens ?? new JoinTokens();

        // Always compare both tokens, in constant time, to prevent timing attacks.
        bool worker = tokens.Worker.Length > 0 & JoinToken.FixedTimeEquals(tokens.Worker, token);
        bool manager = tokens.Manager.Length > 0 & JoinToken.FixedTimeEquals(tokens.Manager, token);
        if (reservation.Length > 0 && tokens.Worker.Length > 0)
        {
            worker |= JoinToken.FixedTimeEquals(JoinToken.Parse(tokens.Worker).ForReservedNodes(reservation).Text, token);
        }

        if (manager && reservation.Length > 0)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "a reserved node cannot join with the manager token, because untrusted code must not run beside the cluster's keys. "
                    + "Get its token from 'swarmctl cluster inspect default --reserved-for NAME'."
            );
        }

        if (manager | worker)
        {
            return manager ? NodeRole.Manager : NodeRole.Worker;
        }

        JoinToken parsed = JoinToken.Parse(token);
        throw parsed.Matches(root.CaCert)
            ? new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "A valid join token is necessary to join this cluster: this token is invalid or has been rotated. "
                    + "A token for reserved nodes works only with the matching --reserved-for (in C#: Placement.ReservedFor). "
                    + "Get the current token from 'swarmctl cluster inspect default'."
            )
            : new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "A valid join token is necessary to join this cluster: this token belongs to another cluster. "
                    + "Check the address and the token."
            );
    }
}
