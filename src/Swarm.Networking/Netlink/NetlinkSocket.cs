// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Netlink;

/// <summary>
/// A netlink socket bound to the creating thread's network namespace (see <see cref="NetworkNamespace"/>). It can be used from any thread,
/// but not concurrently. All methods are synchronous because the kernel handles requests inline.
/// </summary>
internal sealed class NetlinkSocket : IDisposable
{
    // <linux/netlink.h>
    private const ushort TypeError = 2;
    private const ushort TypeDone = 3;
    private const int LevelNetlink = 270;
    private const int CappedAcknowledgements = 10;
    private const int ExtendedAcknowledgements = 11;
    private const ushort HasCappedRequest = 0x100;
    private const ushort HasDetails = 0x200;
    private const ushort DetailText = 1;

    // Requesting one acknowledgment per 64 messages measured four times faster with IPVS than one per message. Larger batches were no
    // faster.
    private const int MaxMessagesPerCall = 64;
    private const int MaxBytesPerCall = 32 * 1024;
    private const int BufferBytes = 4 * 1024 * 1024;
    private readonly SafeFileHandle _socket;
    private readonly byte[] _received = new byte[64 * 1024];
    private uint _sequence;

    /// <summary>Opens a socket in the network namespace of the calling thread.</summary>
    /// <param name="protocol">The kernel subsystem to talk to.</param>
    /// <exception cref="NetlinkException">The kernel does not support the protocol, or this process is not allowed to use it.</exception>
    public NetlinkSocket(NetlinkProtocol protocol)
    {
        _socket = LibC.TryCreateSocket(LibC.AF_NETLINK, LibC.SOCK_RAW, (int)protocol);
        if (_socket.IsInvalid || LibC.BindNetlink(_socket) < 0)
        {
            int error = Marshal.GetLastPInvokeError();
            _socket.Dispose();
            throw new NetlinkException(error, $"open a netlink socket for {protocol}");
        }

        // Best effort: unprivileged processes keep the default buffer sizes, and older kernels don't support extended errors.
        LibC.setsockopt(_socket, Linux.SOL_SOCKET, Linux.SO_SNDBUFFORCE, BufferBytes, sizeof(int));
        LibC.setsockopt(_socket, Linux.SOL_SOCKET, Linux.SO_RCVBUFFORCE, BufferBytes, sizeof(int));
        LibC.setsockopt(_socket, LevelNetlink, CappedAcknowledgements, 1, sizeof(int));
        LibC.setsockopt(_socket, LevelNetlink, ExtendedAcknowledgements, 1, sizeof(int));
    }

    /// <summary>Sends a batch to the kernel, which processes the messages in order and continues past failures.</summary>
    /// <param name="batch">The batch to send, which can be reused afterward.</param>
    /// <param name="failures">Receives the rejected messages, in order.</param>
    /// <exception cref="NetlinkException">Communication with the kernel failed. The batch may have been partially processed.</exception>
    public void Execute(NetlinkBatch batch, ICollection<NetlinkFailure> failures)
    {
        batch.ThrowIfOpen();
        for (int next = 0; next < batch.Count; )
        {
            int first = next;
            (next, uint sequence) = Send(batch, first);
            Receive(first, sequence, next - first, failures, true, static (in _, _) => { });
        }
    }

    /// <summary>Sends a batch to the kernel and throws if any message is rejected.</summary>
    /// <param name="batch">The batch to send. Every message is processed, even after a failure.</param>
    /// <param name="operation">The operation, phrased to follow "cannot" in an error message.</param>
    /// <param name="target">Maps a message index to the target to report in the exception.</param>
    /// <exception cref="NetlinkException">The kernel rejected one or more messages. Only the first failure is reported.</exception>
    public void Execute(NetlinkBatch batch, string operation, Func<int, string>? target = null)
    {
        var failures = new List<NetlinkFailure>(0);
        Execute(batch, failures);
        if (failures.Count > 0)
        {
            throw new NetlinkException(failures[0].Errno, operation, target?.Invoke(failures[0].Index) ?? "", failures[0].Detail);
        }
    }

    /// <summary>Reads a dump, retrying if it is interrupted by concurrent changes. After 20 attempts, returns the last result.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request, or communication with the kernel failed.</exception>
    public List<T> ReadList<T>(NetlinkBatch request, string operation, NetlinkHandler<List<T>> add)
    {
        const int maxReads = 20;
        var list = new List<T>();
        for (int reads = 1; !Read(request, operation, list, add) && reads < maxReads; reads++)
        {
            list.Clear();
        }

        return list;
    }

    /// <summary>Reads one object or a list of objects.</summary>
    /// <param name="request">A batch containing a single message. Use <see cref="NetlinkFlags.Dump"/> to request a list.</param>
    /// <param name="operation">The operation, phrased to follow "cannot" in an error message.</param>
    /// <param name="state">The state for the handler.</param>
    /// <param name="handler">Called for each message in the response.</param>
    /// <returns>False if concurrent changes interrupted the dump, in which case it may be incomplete and should be retried.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request, or communication with the kernel failed.</exception>
    public bool Read<TState>(NetlinkBatch request, string operation, TState state, NetlinkHandler<TState> handler)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(request.Count, 1, nameof(request));
        request.ThrowIfOpen();
        (_, uint sequence) = Send(request, 0);
        var failures = new List<NetlinkFailure>(0);
        bool isComplete = Receive(0, sequence, 1, failures, state, handler);
        return failures.Count == 0 ? isComplete : throw new NetlinkException(failures[0].Errno, operation, "", failures[0].Detail);
    }

    /// <summary>
    /// Transfers the handle to a <c>Socket</c> that can await kernel events asynchronously. Do not use this instance afterward.
    /// </summary>
    public Socket Detach()
    {
        var handle = new SafeSocketHandle(_socket.DangerousGetHandle(), ownsHandle: true);
        _socket.SetHandleAsInvalid();
        return new Socket(handle);
    }

    public void Dispose() => _socket.Dispose();

    /// <summary>Parses an error message. Internal so that tests can pass in malformed input.</summary>
    internal static (int Errno, string Detail) ReadError(ushort flags, ReadOnlySpan<byte> payload)
    {
        int errno = payload.Length >= sizeof(int) ? -MemoryMarshal.Read<int>(payload) : Linux.EBADMSG;
        if (errno == 0 || (flags & HasDetails) == 0 || payload.Length < sizeof(int) + NetlinkBatch.HeaderBytes)
        {
            return (errno, "");
        }

        // Skip the echoed request, which is only a header if the kernel capped it.
        uint request = (flags & HasCappedRequest) != 0 ? NetlinkBatch.HeaderBytes : MemoryMarshal.Read<uint>(payload[sizeof(int)..]);
        long details = sizeof(int) + (((long)request + 3) & ~3L);
        if (details < payload.Length)
        {
            foreach (NetlinkAttribute attribute in new NetlinkAttributes(payload[(int)details..]))
            {
                if (attribute.Type == DetailText)
                {
                    return (errno, attribute.Text);
                }
            }
        }

        return (errno, "");
    }

    // Sends as many messages as fit in one call, requesting an acknowledgment for the last.
    private (int Next, uint Sequence) Send(NetlinkBatch batch, int first)
    {
        int start = batch.StartOf(first);
        int next = first + 1;
        while (next < batch.Count && next - first < MaxMessagesPerCall && batch.StartOf(next + 1) - start <= MaxBytesPerCall)
        {
            next++;
        }

        Span<byte> bytes = batch.Bytes[start..batch.StartOf(next)];
        uint sequence = _sequence + 1;
        for (int message = first; message < next; message++)
        {
            MemoryMarshal.Write(bytes[(batch.StartOf(message) - start + 8)..], ++_sequence);
        }

        Span<byte> last = bytes[(batch.StartOf(next - 1) - start + 6)..];
        MemoryMarshal.Write(last, (ushort)(MemoryMarshal.Read<ushort>(last) | (ushort)NetlinkFlags.Acknowledge));
        while (LibC.send(_socket, in MemoryMarshal.GetReference(bytes), bytes.Length, 0) < 0)
        {
            ThrowUnlessInterrupted("send to the kernel");
        }

        return (next, sequence);
    }

    private bool Receive<TState>(
        int first,
        uint sequence,
        int count,
        ICollection<NetlinkFailure> failures,
        TState state,
        NetlinkHandler<TState> handler
    )
    {
        bool isComplete = true;
        while (true)
        {
            nint length = LibC.recv(_socket, ref _received[0], _received.Length, LibC.MSG_TRUNC);
            if (length < 0)
            {
                ThrowUnlessInterrupted("read the kernel's response");
                continue;
            }

            if (length > _received.Length)
            {
                throw new NetlinkException(Linux.EMSGSIZE, "read the kernel's response");
            }

            var messages = new NetlinkMessages(_received.AsSpan(0, (int)length));
            while (messages.MoveNext())
            {
                // Skip leftover responses to an earlier failed request.
                uint index = messages.Sequence - sequence;
                if (index >= (uint)count)
                {
                    continue;
                }

                isComplete &= (messages.Flags & NetlinkFlags.DumpInterrupted) == 0;
                if (messages.Type is not (TypeError or TypeDone))
                {
                    handler(new NetlinkMessage(messages.Type, messages.Flags, messages.Payload), state);
                    continue;
                }

                (int errno, string detail) = ReadError((ushort)messages.Flags, messages.Payload);
                if (errno > 0)
                {
                    failures.Add(new NetlinkFailure(first + (int)index, errno, detail));
                }

                if (index == (uint)count - 1)
                {
                    return isComplete;
                }
            }
        }
    }

    private static void ThrowUnlessInterrupted(string operation)
    {
        int error = Marshal.GetLastPInvokeError();
        if (error != Linux.EINTR)
        {
            throw new NetlinkException(error, operation);
        }
    }
}

/// <summary>The kernel subsystem that a netlink socket talks to (<c>linux/netlink.h</c>).</summary>
internal enum NetlinkProtocol
{
    /// <summary>Links, addresses, routes and neighbors (rtnetlink).</summary>
    Route = 0,

    /// <summary>IPsec associations and policies.</summary>
    Xfrm = 6,

    /// <summary>Netfilter: nftables and connection tracking.</summary>
    Netfilter = 12,

    /// <summary>Families that are looked up by name, such as IPVS. See <see cref="GenericNetlink"/>.</summary>
    Generic = 16,
}

/// <summary>Processes one message of a response.</summary>
/// <param name="message">The message, which is valid only until the handler returns.</param>
/// <param name="state">Caller-supplied state, such as a list that collects the results.</param>
internal delegate void NetlinkHandler<in TState>(in NetlinkMessage message, TState state);

/// <summary>Describes a message that the kernel rejected. The rest of the batch was still processed.</summary>
/// <param name="Index">The zero-based index of the message in the batch.</param>
/// <param name="Errno">The Linux error number, greater than 0.</param>
/// <param name="Detail">The kernel's extended error message, or an empty string if there is none.</param>
internal readonly record struct NetlinkFailure(int Index, int Errno, string Detail)
{
    public NetlinkException ToException((string Operation, string Target) change) => new(Errno, change.Operation, change.Target, Detail);
}
