// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Swarm.Core.Internal;

namespace Swarm.Rpc.Links;

/// <summary>
/// Polls many sockets on one dedicated thread, because the async socket APIs depend on the thread pool. The thread has no synchronization
/// context, so continuations of this class's tasks run inline on it. Only <see cref="Post"/> is thread-safe.
/// </summary>
internal sealed class SocketPoller(string name)
{
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromSeconds(10);

    private readonly ConcurrentQueue<Action> _work = new();
    private readonly Dictionary<Socket, TaskCompletionSource<bool>> _readers = [];
    private readonly Dictionary<Socket, TaskCompletionSource<bool>> _writers = [];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private readonly List<Socket> _failed = [];
    private readonly byte[] _signal = new byte[1];
    private readonly Lock _gate = new();
    private Socket? _wake;
    private bool _isRunning;
    private bool _isSignaled;

    /// <summary>
    /// Gets the poller for new connections and node handshakes, which are too slow to share a thread with established links.
    /// </summary>
    public static SocketPoller Handshakes { get; } = new("swarm-accept");

    /// <summary>Gets the poller for handshakes from unknown addresses, isolated so that a flood cannot delay cluster nodes.</summary>
    public static SocketPoller UnknownPeers { get; } = new("swarm-unknown");

    public static SocketPoller Links { get; } = new("swarm-links");

    /// <summary>Queues work to the poller thread. The work must not block or throw.</summary>
    public void Post(Action work)
    {
        lock (_gate)
        {
            _wake ??= CreateWakeSocket();
            _work.Enqueue(work);
            if (!_isRunning)
            {
                DedicatedThread.Start(name, Run);
                _isRunning = true;
            }
            else if (!_isSignaled)
            {
                _isSignaled = true;
                _wake.Send(_signal);
            }
        }
    }

    /// <summary>Waits for a delay and resumes on the poller thread.</summary>
    public async Task DelayAsync(TimeSpan delay, TimeProvider time)
    {
        var passed = new TaskCompletionSource();
        using ITimer timer = time.CreateTimer(_ => Post(passed.SetResult), null, delay, Timeout.InfiniteTimeSpan);
        await passed.Task;
    }

    /// <summary>Waits until a socket is readable or writable, or has failed.</summary>
    /// <returns>False if <see cref="Close"/> has closed the socket.</returns>
    public Task<bool> WaitAsync(Socket socket, SelectMode mode)
    {
        var ready = new TaskCompletionSource<bool>();
        if (socket.SafeHandle.IsClosed)
        {
            ready.SetResult(false);
        }
        else
        {
            (mode == SelectMode.SelectRead ? _readers : _writers).Add(socket, ready);
        }

        return ready.Task;
    }

    /// <summary>Closes a socket. A socket that is being polled must be closed only on the poller thread.</summary>
    public void Close(Socket socket)
    {
        socket.Dispose();
        Complete(_readers, socket, isReady: false);
        Complete(_writers, socket, isReady: false);
    }

    // Connecting the socket to itself blocks data from other senders. On Linux, a Unix socket works even when the loopback interface is
    // down.
    private static Socket CreateWakeSocket()
    {
        EndPoint address = OperatingSystem.IsLinux()
            ? new UnixDomainSocketEndPoint($"\0swarm-{Guid.NewGuid():N}")
            : new IPEndPoint(IPAddress.Loopback, 0);
        var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(address);
        socket.Connect(address is IPEndPoint ? socket.LocalEndPoint! : address);
        return socket;
    }

    private static void Complete(Dictionary<Socket, TaskCompletionSource<bool>> waiters, Socket socket, bool isReady)
    {
        if (waiters.Remove(socket, out TaskCompletionSource<bool>? waiter))
        {
            waiter.SetResult(isReady);
        }
    }

    private void Run()
    {
        do
        {
            for (int left = _work.Count; left > 0 && _work.TryDequeue(out Action? work); left--)
            {
                work();
            }
        } while (Poll() || !TryStop());
    }

    // Returns false if the poll timed out with no activity.
    private bool Poll()
    {
        _readable.Clear();
        _readable.Add(_wake!);
        _readable.AddRange(_readers.Keys);
        _writable.Clear();
        _writable.AddRange(_writers.Keys);

        // Windows reports a failed connection attempt only in this list.
        _failed.Clear();
        _failed.AddRange(_writers.Keys);

        // The timeout only lets the thread exit, which it cannot do while it has sockets.
        TimeSpan timeout = _readers.Count + _writers.Count > 0 ? Timeout.InfiniteTimeSpan : MaxIdleTime;
        Socket.Select(_readable, _writable, _failed, _work.IsEmpty ? timeout : TimeSpan.Zero);
        bool isActive = _readable.Count + _writable.Count + _failed.Count > 0;
        if (_readable.Remove(_wake!))
        {
            lock (_gate)
            {
                _wake!.Receive(_signal);
                _isSignaled = false;
            }
        }

        _writable.AddRange(_failed);
        _writable.ForEach(socket => Complete(_writers, socket, isReady: true));
        _readable.ForEach(socket => Complete(_readers, socket, isReady: true));
        return isActive;
    }

    private bool TryStop()
    {
        lock (_gate)
        {
            _isRunning = !_work.IsEmpty || _readers.Count + _writers.Count > 0;
            return !_isRunning;
        }
    }
}
