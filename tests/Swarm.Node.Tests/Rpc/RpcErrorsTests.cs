// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Rpc.Tests;

public sealed class RpcErrorsTests
{
    [Theory]
    [InlineData("Error starting gRPC call. HttpRequestException: Broken off. SocketException: Connection reset by peer")]
    [InlineData("Error reading next message. HttpRequestException: Broken off. SocketException: Connection reset by peer")]
    public void ToSwarmException_TextOfTheLibrary_IsOneLineThatNamesTheLastCause(string detail)
    {
        var last = new SocketException((int)SocketError.ConnectionReset);
        var cause = new HttpRequestException("Broken\noff", new IOException("outer", last));
        SwarmException error = RpcErrors.ToSwarmException(new RpcException(new Status(StatusCode.Unavailable, detail, cause)));
        Assert.Equal((SwarmErrorCode.Unavailable, $"the connection was lost: {last.Message}"), (error.Code, error.Message));
    }

    [Theory]
    [InlineData(false, StatusCode.Unavailable)]
    [InlineData(false, StatusCode.Internal)]
    [InlineData(true, StatusCode.Unavailable)]
    public void ToSwarmException_ServerClosedTheConnectionGracefully_ExplainsIt(bool isSending, StatusCode status)
    {
        var cause = new HttpRequestException(
            "raw",
            isSending
                ? new ObjectDisposedException("SslStream")
                : new HttpProtocolException(0, "The HTTP/2 server closed the connection. HTTP/2 error code 'NO_ERROR' (0x0).", null)
        );
        SwarmException error = RpcErrors.ToSwarmException(new RpcException(new Status(status, "Error starting gRPC call. raw", cause)));
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        Assert.Contains("changing its role", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("HTTP/2", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ToSwarmException_CauseIsOneOfOurs_SpeaksForItself()
    {
        var ours = new SwarmException(SwarmErrorCode.Unauthenticated, "cannot trust the server at x: why");
        var cause = new HttpRequestException("raw", ours);
        var status = new Status(StatusCode.Internal, "Error starting gRPC call. HttpRequestException: raw", cause);
        Assert.Same(ours, RpcErrors.ToSwarmException(new RpcException(status)));
    }

    [Theory]
    [InlineData(SwarmErrorCode.NotLeader, null, CallFailure.Rejected)]
    [InlineData(SwarmErrorCode.InvalidArgument, null, CallFailure.Rejected)]
    [InlineData(SwarmErrorCode.Unavailable, "no-leader", CallFailure.Rejected)]
    [InlineData(SwarmErrorCode.Unavailable, null, CallFailure.Unknown)]
    [InlineData(SwarmErrorCode.OutcomeUnknown, "session-expired", CallFailure.Unknown)]
    public void Classify_ErrorFromAManager_FollowsItsCodeAndReason(SwarmErrorCode code, string? reason, CallFailure expected) =>
        Assert.Equal(expected, RpcErrors.Classify(RpcErrors.ToRpcException(new SwarmException(code, "failed") { Reason = reason })));

    [Theory]
    [InlineData(StatusCode.PermissionDenied, CallFailure.Rejected)]
    [InlineData(StatusCode.DeadlineExceeded, CallFailure.Unknown)]
    [InlineData(StatusCode.Cancelled, CallFailure.Unknown)]
    [InlineData(StatusCode.Internal, CallFailure.Unknown)]
    public void Classify_BareStatus_IsUnknownIfTheTransportCanCauseIt(StatusCode code, CallFailure expected) =>
        Assert.Equal(expected, RpcErrors.Classify(new RpcException(new Status(code, "failed"))));

    [Fact]
    public void ToRpcException_LongArguments_AreNotSent()
    {
        var error = new SwarmException(SwarmErrorCode.InvalidArgument, "the name is too long")
        {
            Reason = "name",
            Arguments = [new string('x', 5000)],
        };
        RpcException sent = RpcErrors.ToRpcException(error);

        SwarmException received = RpcErrors.ToSwarmException(
            new RpcException(new Status(sent.StatusCode, sent.Status.Detail), sent.Trailers)
        );

        Assert.Equal((error.Code, error.Message), (received.Code, received.Message));
        Assert.Null(received.Reason);
        Assert.Empty(received.Arguments);
    }

    [Theory]
    [InlineData("session invalid", "session invalid")]
    [InlineData("", "NotFound")]
    public void ToSwarmException_AnswerOfTheServer_IsPassedOn(string detail, string expected)
    {
        SwarmException error = RpcErrors.ToSwarmException(new RpcException(new Status(StatusCode.NotFound, detail)));
        Assert.Equal((SwarmErrorCode.NotFound, expected), (error.Code, error.Message));
    }
}
