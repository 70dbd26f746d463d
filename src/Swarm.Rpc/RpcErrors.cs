// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Rpc;

/// <summary>Converts between <see cref="SwarmException"/> and gRPC errors.</summary>
public static class RpcErrors
{
    /// <summary>
    /// The name of the trailer that contains the exact <see cref="SwarmErrorCode"/>. SwarmKit's nodes ignore this trailer.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string CodeTrailer = "swarm-error-code";

    /// <summary>
    /// The name of the trailer that contains <see cref="SwarmException.Reason"/> and <see cref="SwarmException.Arguments"/>: URL-encoded
    /// texts, separated by commas. SwarmKit's nodes ignore this trailer.
    /// </summary>
    internal const string ReasonTrailer = "swarm-error-reason";

    // HTTP clients limit the size of all trailers. An error with a longer value is sent without its reason.
    private const int MaxReasonLength = 4096;

    // A server can reject a call before it reads the request, and then sends only the status. So the message has a tag instead of a trailer.
    private const string RemovedNodeTag = "removed-node";

    private static readonly string[] LibraryTexts = ["Error starting gRPC call", "Error reading next message"];

    /// <summary>Gets the gRPC status code of an error code.</summary>
    /// <returns>The gRPC status code.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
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

    /// <summary>Gets the error code of a gRPC status code. A cancelled call becomes <see cref="SwarmErrorCode.Aborted"/>.</summary>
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

    /// <summary>Creates the exception with which a server reports an error to the client.</summary>
    /// <returns>An exception with the status code and the message. Trailers contain the exact error code and the reason.</returns>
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

        return new RpcException(new Status(ToStatusCode(error.Code), error.Message, error), trailers);
    }

    /// <summary>
    /// Converts the error of a failed call into a <see cref="SwarmException"/> with a message of one line. The message is the server's
    /// error message. If the server did not respond, the message says why: for example, the server is unreachable or not trusted, or it
    /// rejected this node's certificate.
    /// </summary>
    /// <param name="error">The error of the call.</param>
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
        return new SwarmException(code, ForeignText.Clean(GetMessage(error.Status)), error)
        {
            Reason = reason.Length > 0 ? Uri.UnescapeDataString(reason[0]) : null,
            Arguments = [.. reason.Skip(1).Select(static part => Uri.UnescapeDataString(part))],
        };
    }

    /// <summary>
    /// Checks whether a failed call was certainly not sent, because there was no connection. You can safely repeat such a call.
    /// </summary>
    /// <param name="error">The error of the call.</param>
    /// <returns>True if the call was certainly not sent. False if this is unknown.</returns>
    public static bool WasNotSent(RpcException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        for (Exception? cause = error.Status.DebugException; cause is not null; cause = cause.InnerException)
        {
            if (cause is NotConnectedException)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Checks whether a call failed because of the connection, and not because of a response from the server.</summary>
    /// <param name="error">The error of the call.</param>
    /// <returns>True if no server responded to the call.</returns>
    public static bool IsTransportError(RpcException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return error.Status.DebugException is not null
            && error.StatusCode is (StatusCode.Unavailable or StatusCode.Internal or StatusCode.Aborted or StatusCode.Unknown);
    }

    /// <summary>
    /// Checks whether a manager rejected a call because the calling node was removed from the cluster. This is the information of only that
    /// one manager.
    /// </summary>
    /// <param name="text">The error message.</param>
    /// <param name="nodeId">The node that the message must name. Needed if another manager can have forwarded the call.</param>
    /// <returns>True if the node was removed.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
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

    // The server closed the connection with GOAWAY and NO_ERROR (RFC 9113 §7) while the call was open or being sent. The gRPC library
    // sometimes reports this as an internal error.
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

    // For a failed connection, the gRPC library reports the complete chain of causes. Only the last cause is useful to people.
    private static string GetMessage(Status status)
    {
        if (
            GetRootCause(status.DebugException) is not { } cause
            || !LibraryTexts.Any(start => status.Detail.StartsWith(start, StringComparison.Ordinal))
        )
        {
            return status.Detail.Length > 0 ? status.Detail : status.StatusCode.ToString();
        }

        return IsGracefulClose(status)
            ? "the manager closed the connection because it is stopping or changing its role. "
                + "Your change may already be applied. Check before you try again."
            : $"the connection broke: {cause.Message.ReplaceLineEndings(" ")}";
    }
}

/// <summary>
/// Marks an error as "there was no connection", so the call was not sent. This exception is the inner exception of the error that contains
/// the reason.
/// </summary>
#pragma warning disable CA1032, CA1064 // This exception is never thrown. It is only an inner exception.
internal sealed class NotConnectedException(Exception? cause) : Exception(cause?.Message, cause)
#pragma warning restore CA1032, CA1064
{
    public static SwarmException Mark(SwarmException error) => new(error.Code, error.Message, new NotConnectedException(error));
}
