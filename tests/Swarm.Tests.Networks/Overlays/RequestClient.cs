// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.Tests.Overlays;

/// <summary>A client with its own thread. Each of its requests must get a response.</summary>
internal sealed class RequestClient
{
    private readonly byte[] _answer = new byte[200];
    private long _answered;
    private bool _isAsking;
    private long _seenAnswers = -1;
    private long _seenAt;

    public RequestClient(Action<RequestClient> work)
    {
        End = Task.Factory.StartNew(() => work(this), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Completes when the client stops. Fails if a request failed.</summary>
    public Task End { get; }

    public long Answered => Volatile.Read(ref _answered);

    /// <summary>Sends one request. Uses a new connection if <paramref name="connectTo"/> is set.</summary>
    public void Ask(Socket socket, IPEndPoint? connectTo = null)
    {
        Volatile.Write(ref _isAsking, true);
        if (connectTo is not null)
        {
            socket.Connect(connectTo);
        }

        socket.Send("who\n"u8);
        int length = socket.Receive(_answer);
        if (length == 0 || Encoding.ASCII.GetString(_answer, 0, length).Split(' ').Length != 2)
        {
            throw new IOException("the connection was closed without a response");
        }

        _answered++;
        Volatile.Write(ref _isAsking, false);
    }

    /// <summary>Fails if the client failed, or if a request takes too long. Call it repeatedly, from one thread.</summary>
    /// <remarks>This method reads the clock, not the client, because reading the clock needs a system call in some kernels.</remarks>
    public Task CheckAsync()
    {
        long answers = Answered;
        if (answers != _seenAnswers || !Volatile.Read(ref _isAsking))
        {
            _seenAnswers = answers;
            _seenAt = Stopwatch.GetTimestamp();
        }
        else if (Stopwatch.GetElapsedTime(_seenAt) > TestLimits.Hang)
        {
            throw new TimeoutException($"a request got no response within {TestLimits.Hang.TotalSeconds} s");
        }

        return End.IsCompleted ? End : Task.CompletedTask;
    }
}
