// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>The texts on which clients and managers agree, so that a client can retry a call.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RetryProtocol
{
    /// <summary>The header with the idempotency key: a random text that is the same for all attempts of one write.</summary>
    public const string KeyHeader = "swarm-idempotency-key";

    /// <summary>The <see cref="SwarmException.Reason"/> if a manager has waited for a leader without success. Nothing was changed.</summary>
    public const string NoLeaderReason = "no-leader";

    /// <summary>Like <see cref="NoLeaderReason"/>, but the manager knows that the quorum is lost.</summary>
    public const string NoQuorumReason = "no-quorum";

    /// <summary>The reason of a rejected restore while another one runs. That can be an interrupted attempt of the same caller.</summary>
    public const string RestoreRunsReason = "restore-runs";
}
