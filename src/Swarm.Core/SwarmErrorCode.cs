// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Identifies the category of an operational error.</summary>
/// <remarks>
/// <c>Swarm.Rpc</c> maps each code to a gRPC status. Codes and messages that SwarmKit clients depend on match SwarmKit's.
/// </remarks>
public enum SwarmErrorCode
{
    /// <summary>The request is invalid and should not be retried as is. gRPC: InvalidArgument.</summary>
    InvalidArgument,

    /// <summary>The object does not exist. gRPC: NotFound.</summary>
    NotFound,

    /// <summary>An object with this ID or name already exists. gRPC: AlreadyExists.</summary>
    AlreadyExists,

    /// <summary>The current state of the cluster does not allow the request. gRPC: FailedPrecondition.</summary>
    FailedPrecondition,

    /// <summary>The object was modified after it was read ("update out of sequence"). gRPC: FailedPrecondition.</summary>
    OutOfSequence,

    /// <summary>The caller lacks the required permission. gRPC: PermissionDenied.</summary>
    PermissionDenied,

    /// <summary>The caller is not authenticated. gRPC: Unauthenticated.</summary>
    Unauthenticated,

    /// <summary>A queue length, size or rate limit was reached. gRPC: ResourceExhausted.</summary>
    ResourceExhausted,

    /// <summary>The server is temporarily unavailable. Retry later. gRPC: Unavailable.</summary>
    Unavailable,

    /// <summary>A stream or session was closed and must be reopened, or an awaited job was canceled. gRPC: Aborted.</summary>
    Aborted,

    /// <summary>This manager is not the leader. The request had no effect. gRPC: Unavailable.</summary>
    NotLeader,

    /// <summary>Leadership was lost while the write was in flight. The write may still be applied. gRPC: Unavailable.</summary>
    OutcomeUnknown,

    /// <summary>This version does not support the method. gRPC: Unimplemented.</summary>
    Unimplemented,

    /// <summary>An internal error that indicates a bug. gRPC: Internal.</summary>
    Internal,

    /// <summary>The operation timed out. gRPC: DeadlineExceeded.</summary>
    DeadlineExceeded,
}
