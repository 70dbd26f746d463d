// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>The kinds of errors in operation.</summary>
/// <remarks>
/// <c>Swarm.Rpc</c> maps each code to a gRPC status. Codes and messages that SwarmKit clients check are the same as in SwarmKit.
/// </remarks>
public enum SwarmErrorCode
{
    /// <summary>The request is invalid. Do not repeat it without a change. gRPC: InvalidArgument.</summary>
    InvalidArgument,

    /// <summary>The object does not exist. gRPC: NotFound.</summary>
    NotFound,

    /// <summary>An object with this id or name already exists. gRPC: AlreadyExists.</summary>
    AlreadyExists,

    /// <summary>The current state of the cluster does not allow the request. gRPC: FailedPrecondition.</summary>
    FailedPrecondition,

    /// <summary>The stored object has another version ("update out of sequence"). gRPC: FailedPrecondition.</summary>
    OutOfSequence,

    /// <summary>The caller does not have the permission. gRPC: PermissionDenied.</summary>
    PermissionDenied,

    /// <summary>The caller is not authenticated. gRPC: Unauthenticated.</summary>
    Unauthenticated,

    /// <summary>A limit was reached: the length of a queue, a size or a rate. gRPC: ResourceExhausted.</summary>
    ResourceExhausted,

    /// <summary>The server cannot respond now. Try again later. gRPC: Unavailable.</summary>
    Unavailable,

    /// <summary>A stream or a session has ended, so open a new one. Or an awaited job was cancelled. gRPC: Aborted.</summary>
    Aborted,

    /// <summary>This manager is not the leader. The request had no effect. gRPC: Unavailable.</summary>
    NotLeader,

    /// <summary>Leadership ended while the write was in flight. The write may still be applied. gRPC: Unavailable.</summary>
    OutcomeUnknown,

    /// <summary>This version does not support the method. gRPC: Unimplemented.</summary>
    Unimplemented,

    /// <summary>A defect in this software. gRPC: Internal.</summary>
    Internal,

    /// <summary>The timeout was exceeded. gRPC: DeadlineExceeded.</summary>
    DeadlineExceeded,
}
