// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.Tests.Overlays;

/// <summary>A client that runs on a dedicated thread and expects a response to every request.</summary>
internal sealed class RequestClient
{
    private readonly byte[] _response = new byte[200];
    private long _responseCount;
    private bool _isRequestPending;
    private long _seenResponses = -1;
    private long _seenAt;

    public RequestClient(Action<RequestClient> work)
    {
        Completion = Task.Factory.StartNew(
            () => work(this),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
    }

    /// <summary>Completes when the client stops, or faults if a request fails.</summary>
    public Task Completion { get; }

    public long ResponseCount => Volatile.Read(ref _responseCount);

    /// <summary>Sends one request, connecting first if <paramref name="connectTo"/> is specified.</summary>
    public void SendRequest(Socket socket, IPEndPoint? connectTo = null)
    {
        Volatile.Write(ref _isRequestPending, true);
        if (connectTo is not null)
        {
            socket.Connect(connectTo);
        }

        socket.Send("who\n"u8);
        int length = socket.Receive(_response);
        if (length == 0 || Encoding.ASCII.GetString(_response, 0, length).Split(' ').Length != 2)
        {
            throw new IOException("the connection was closed without a response");
        }

        _responseCount++;
        Volatile.Write(ref _isRequestPending, false);
    }

    /// <summary>Throws if the client has failed or a request has timed out. Poll this from a single thread.</summary>
    /// <remarks>
    /// Timing is done here rather than on the client thread because reading the clock requires a system call on some kernels.
    /// </remarks>
    public Task CheckAsync()
    {
        long responses = ResponseCount;
        if (responses != _seenResponses || !Volatile.Read(ref _isRequestPending))
        {
            _seenResponses = responses;
            _seenAt = Stopwatch.GetTimestamp();
        }
        else if (Stopwatch.GetElapsedTime(_seenAt) > TestLimits.Hang)
        {
            throw new TimeoutException($"a request got no response within {TestLimits.Hang.TotalSeconds} s");
        }

        return Completion.IsCompleted ? Completion : Task.CompletedTask;
    }
}
