// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Converts between <see cref="SwarmException"/> and gRPC errors.</summary>
public static class RpcErrors
{
    /// <summary>The name of the trailer that carries the exact <see cref="SwarmErrorCode"/>. SwarmKit nodes ignore it.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string CodeTrailer = "swarm-error-code";

    /// <summary>
    /// The name of the trailer that carries <see cref="SwarmException.Reason"/> and <see cref="SwarmException.Arguments"/> as
    /// comma-separated, URL-encoded strings. SwarmKit nodes ignore it.
    /// </summary>
    internal const string ReasonTrailer = "swarm-error-reason";

    // HTTP clients limit the total trailer size, so longer reasons are omitted.
    private const int MaxReasonLength = 4096;

    // Embedded in the message rather than a trailer, because a server that rejects a call before reading the request sends only the status.
    private const string RemovedNodeTag = "removed-node";

    private static readonly string[] GrpcLibraryMessages = ["Error starting gRPC call", "Error reading next message"];

    /// <summary>Maps an error code to a gRPC status code.</summary>
    /// <returns>The gRPC status code.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static StatusCode ToStatusCode(SwarmErrorCode code) =>
        code switch
        {
            SwarmErrorCode.InvalidArgument => StatusCode.InvalidArgument,
            SwarmErrorCode.NotFound => StatusCode.NotFound,
            SwarmErrorCode.AlreadyExists => StatusCode.AlreadyExists,
            SwarmErrorCode.FailedPrecondition or SwarmErrorCode.OutOfSequence => StatusCode.FailedPrecondition,
            SwarmErrorCode.PermissionDenied => StatusCode.PermissionDenied,
            SwarmErrorCode.Unauthenticated => StatusCode.Unauthenticated,
            SwarmErrorCode.ResourceExhausted => StatusCode.ResourceExhausted,
            SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown => StatusCode.Unavailable,
            SwarmErrorCode.Aborted => StatusCode.Aborted,
            SwarmErrorCode.Unimplemented => StatusCode.Unimplemented,
            SwarmErrorCode.DeadlineExceeded => StatusCode.DeadlineExceeded,
            _ => StatusCode.Internal,
        };

    /// <summary>Maps a gRPC status code to an error code. Cancellation maps to <see cref="SwarmErrorCode.Aborted"/>.</summary>
    /// <param name="status">The gRPC status code. Must not be <see cref="StatusCode.OK"/>.</param>
    public static SwarmErrorCode ToErrorCode(StatusCode status) =>
        status switch
        {
            StatusCode.InvalidArgument or StatusCode.OutOfRange => SwarmErrorCode.InvalidArgument,
            StatusCode.NotFound => SwarmErrorCode.NotFound,
            StatusCode.AlreadyExists => SwarmErrorCode.AlreadyExists,
            StatusCode.FailedPrecondition => SwarmErrorCode.FailedPrecondition,
            StatusCode.PermissionDenied => SwarmErrorCode.PermissionDenied,
            StatusCode.Unauthenticated => SwarmErrorCode.Unauthenticated,
            StatusCode.ResourceExhausted => SwarmErrorCode.ResourceExhausted,
            StatusCode.Unavailable => SwarmErrorCode.Unavailable,
            StatusCode.Aborted or StatusCode.Cancelled => SwarmErrorCode.Aborted,
            StatusCode.Unimplemented => SwarmErrorCode.Unimplemented,
            StatusCode.DeadlineExceeded => SwarmErrorCode.DeadlineExceeded,
            _ => SwarmErrorCode.Internal,
        };

    /// <summary>Creates the exception that a server throws to report an error to the client.</summary>
    /// <returns>An exception with the status code and message, whose trailers carry the exact error code and reason.</returns>
    public static RpcException ToRpcException(SwarmException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        var trailers = new Metadata { { CodeTrailer, error.Code.ToString() } };
        if (error.Reason is { } reason)
        {
            string value = string.Join(',', error.Arguments.Prepend(reason).Select(Encode));
            if (value.Length <= MaxReasonLength)
            {
                trailers.Add(ReasonTrailer, value);
            }
        }

        if (LoadShedding.GetRetryDelay(error) is { } delay)
        {
            trailers.Add(LoadShedding.RetryTrailer, Encode((long)delay.TotalMilliseconds));
        }

        return new RpcException(new Status(ToStatusCode(error.Code), error.Message, error), trailers);
    }

    /// <summary>
    /// Converts a call failure to a <see cref="SwarmException"/> with a one-line message. The message is the server's error or, if there
    /// was no response, an explanation such as an unreachable or untrusted server or a rejected certificate.
    /// </summary>
    /// <param name="error">The exception thrown by the call.</param>
    /// <returns>The converted error.</returns>
    public static SwarmException ToSwarmException(RpcException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        for (Exception? cause = error.Status.DebugException; cause is not null; cause = cause.InnerException)
        {
            if (cause is SwarmException typed)
            {
                return typed;
            }
        }

        string? named = error.Trailers.GetValue(CodeTrailer);
        SwarmErrorCode code;
        if (
            named is not null
            && Enum.TryParse(named, out SwarmErrorCode exact)
            && Enum.IsDefined(exact)
            && ToStatusCode(exact) == error.StatusCode
        )
        {
            code = exact;
        }
        else if (error.StatusCode == StatusCode.Internal && IsGracefulClose(error.Status))
        {
            code = SwarmErrorCode.Unavailable;
        }
        else
        {
            code = ToErrorCode(error.StatusCode);
        }

        string[] reason = error.Trailers.GetValue(ReasonTrailer)?.Split(',') ?? [];
        return new SwarmException(code, UntrustedText.Sanitize(GetMessage(error.Status)), error)
        {
            Reason = reason.Length > 0 ? Uri.UnescapeDataString(reason[0]) : null,
            Arguments = [.. reason.Skip(1).Select(static part => Uri.UnescapeDataString(part))],
        };
    }

    /// <summary>Determines whether a failed call was not sent, was rejected, or has an unknown outcome.</summary>
    /// <param name="error">The exception thrown by the call.</param>
    public static CallFailure Classify(RpcException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        for (Exception? cause = error.Status.DebugException; cause is not null; cause = cause.InnerException)
        {
            if (cause is NotConnectedException)
            {
                return CallFailure.NotSent;
            }
        }

        SwarmException failure = ToSwarmException(error);
        bool isRejected = failure.Code switch
        {
            SwarmErrorCode.NotLeader => true,
            SwarmErrorCode.OutcomeUnknown => false,

            // A manager that stops mid-call returns Unavailable without a reason, even if the leader ran the call.
            SwarmErrorCode.Unavailable => failure.Reason is not null,
            _ when error.Trailers.Get(CodeTrailer) is not null => error.StatusCode != StatusCode.Cancelled,

            // SwarmKit sends only a gRPC status, and the transport produces some of those too.
            _ => error.StatusCode
                is StatusCode.FailedPrecondition
                    or StatusCode.InvalidArgument
                    or StatusCode.PermissionDenied
                    or StatusCode.Unauthenticated
                    or StatusCode.NotFound
                    or StatusCode.Unimplemented,
        };
        return isRejected ? CallFailure.Rejected : CallFailure.Unknown;
    }

    /// <summary>Checks whether a call failed with a connection error rather than an error response.</summary>
    /// <param name="error">The exception thrown by the call.</param>
    /// <returns>True if no server responded to the call.</returns>
    public static bool IsTransportError(RpcException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return error.Status.DebugException is not null
            && error.StatusCode is (StatusCode.Unavailable or StatusCode.Internal or StatusCode.Aborted or StatusCode.Unknown);
    }

    /// <summary>
    /// Checks whether a manager rejected a call because the calling node was removed from the cluster. The result reflects only that
    /// manager's view.
    /// </summary>
    /// <param name="text">The error message.</param>
    /// <param name="nodeId">The node that the message must refer to. Required if another manager may have forwarded the call.</param>
    /// <returns>True if the node was removed.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsNodeRemovedError(SwarmErrorCode code, string text, string? nodeId = null)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (code != SwarmErrorCode.PermissionDenied)
        {
            return false;
        }

        return StatusText.ReadTag(text, RemovedNodeTag) is [string removed]
            ? nodeId is null || nodeId == removed
            : SwarmKitTexts.IsNodeRemoved(text, nodeId);
    }

    /// <summary>Creates the reason that <see cref="IsNodeRemovedError"/> recognizes.</summary>
    internal static string DescribeRemovedNode(string nodeId) =>
        $"node {nodeId} was removed from the cluster" + StatusText.CreateTag(RemovedNodeTag, nodeId);

    private static string Encode(object? value) => Uri.EscapeDataString(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "");

    // The server sent GOAWAY with NO_ERROR (RFC 9113 §7) while the call was starting or in flight. The gRPC library sometimes reports this
    // as an internal error.
    private static bool IsGracefulClose(Status status) =>
        GetRootCause(status.DebugException) is HttpProtocolException { ErrorCode: 0 } or ObjectDisposedException;

    private static Exception? GetRootCause(Exception? cause)
    {
        while (cause?.InnerException is { } inner)
        {
            cause = inner;
        }

        return cause;
    }

    // For connection failures, the gRPC library reports the whole exception chain, but only the root cause is useful.
    private static string GetMessage(Status status)
    {
        if (
            GetRootCause(status.DebugException) is not { } cause
            || !GrpcLibraryMessages.Any(start => status.Detail.StartsWith(start, StringComparison.Ordinal))
        )
        {
            return status.Detail.Length > 0 ? status.Detail : status.StatusCode.ToString();
        }

        return IsGracefulClose(status)
            ? "the manager closed the connection because it is stopping or changing its role. Your change may already have been applied. "
                + "Check before you retry."
            : $"the connection was lost: {cause.Message.ReplaceLineEndings(" ")}";
    }
}

/// <summary>
/// A marker inner exception indicating that a call was not sent because there was no connection. The outer exception gives the reason.
/// </summary>
#pragma warning disable CA1032, CA1064 // This exception is never thrown. It is only an inner exception.
internal sealed class NotConnectedException(Exception? cause) : Exception(cause?.Message, cause)
#pragma warning restore CA1032, CA1064
{
    public static SwarmException Mark(SwarmException error) => new(error.Code, error.Message, new NotConnectedException(error));
}
