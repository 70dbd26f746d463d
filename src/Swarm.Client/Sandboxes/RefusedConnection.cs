// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Attempts by a run or sandbox to reach a destination, which its node refused.</summary>
/// <param name="Host">The name or address that the program asked for. Empty if the request was malformed.</param>
/// <param name="Port">The port, or 0 if the request was malformed.</param>
/// <param name="Reason">Why the node refused.</param>
/// <param name="Count">The number of attempts.</param>
public sealed record RefusedConnection(string Host, int Port, RefusalReason Reason, long Count)
{
    // A node that runs hostile code is not trusted to keep its own limits.
    internal const int MaxListed = 1000;
    private const int MaxHostLength = 256;

    internal static RefusedConnection From(EgressRefusal refusal) =>
        new(
            UntrustedText.Sanitize(UntrustedText.Truncate(refusal.Host, MaxHostLength)),
            refusal.Port,
            (RefusalReason)refusal.Reason,
            refusal.Count
        );
}
