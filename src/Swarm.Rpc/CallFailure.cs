// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>What a failed call may have done. See <see cref="RpcErrors.Classify"/>.</summary>
public enum CallFailure
{
    /// <summary>No definite response arrived, so the call may have run. Retry it only if that is safe.</summary>
    Unknown,

    /// <summary>There was no connection, so the call is safe to retry.</summary>
    NotSent,

    /// <summary>The server responded with a definite error.</summary>
    Rejected,
}
