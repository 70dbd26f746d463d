// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Common reasons for rejecting a call.</summary>
internal static class ClaimErrors
{
    public static void Require([DoesNotReturnIf(false)] bool isValid, string message)
    {
        if (!isValid)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }

    public static SwarmException NotLeader() =>
        new(SwarmErrorCode.NotLeader, "This manager is not the leader. Try another manager, or try again in a moment.");
}
