// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;

namespace Swarm.Guest;

/// <summary>Serves one node at a time over the standard streams, until the workload's lease expires.</summary>
internal sealed class Session(Workload workload) : IDisposable
{
    private const int MaxChannels = 4096;
    private const int MaxUnsentBytes = 64 * 1024;

    private static readonly TimeSpan SearchInterval = TimeSpan.FromMilliseconds(200);

    private readonly Descriptor _input = new Descriptor(0).NonBlocking();
    private readonly Descriptor _output = new Descriptor(1).NonBlocking();
    private readonly FrameReader _reader = new(GuestProtocol.MaxRequestBytes);
    private readonly ArrayBufferWriter<byte> _unsent = new();
    private readonly Dictionary<uint, Channel> _channels = [];
    private readonly List<Channel> _order = [];
    private TimeSpan _searchAt;
    private int _written;
    private int _first;
    private uint? _id;
    private uint _received;
    private uint _sent;
    private bool _isInputClosed;

    /// <summary>Gets scratch space, which is valid until the next yield.</summary>
    public static byte[] Buffer { get; } = new byte[GuestProtocol.MaxDataBytes];

    public bool HasRoom => _unsent.WrittenCount < MaxUnsentBytes;

    /// <summary>Returns the guest's exit code.</summary>
    public int Run()
    {
        while (!workload.HasExpired && (workload.IsInit || !_isInputClosed))
        {
            Receive();
            if (_isInputClosed && workload.IsInit && EventLoop.IsDue(_searchAt))
            {
                BorrowStreams();
            }

            workload.Step();
            StepChannels();
            Flush();
            Watchdog.SendHeartbeat();
            EventLoop.Wait();
        }

        return workload.HasTimedOut ? GuestProtocol.ExitedAfterTimeout : GuestProtocol.ExitedAfterLease;
    }

    public void Send(uint channel, FrameKind kind, ReadOnlyMemory<byte> payload)
    {
        new Frame(_id!.Value, _sent++, channel, kind, payload).WriteTo(_unsent);
        EventLoop.OnProgress();
    }

    public void Dispose()
    {
        _input.Dispose();
        _output.Dispose();
    }

    private void Receive()
    {
        // Several reads per pass keep an upload fast even if a pass has many idle connections to visit.
        for (int reads = 0; reads < 8 && !_isInputClosed && _input.Read(Buffer) is >= 0 and int count; reads++)
        {
            _isInputClosed = count == 0;
            ReadOnlyMemory<byte> input = Buffer.AsMemory(0, count);
            while (_reader.Read(ref input) is { } frame)
            {
                Dispatch(frame);
            }
        }
    }

    // Podman closes a container's input for good when a client detaches. The node then executes a helper, whose streams take over.
    private void BorrowStreams()
    {
        _searchAt = EventLoop.Now + SearchInterval;
        EventLoop.OnProgress();
        if (ContainerProcesses.FindExecuted($"{GuestProtocol.Executable}\0{GuestProtocol.Lend}\0") is not { } pid)
        {
            return;
        }

        using Descriptor? input = Descriptor.Open(LibC.AT_FDCWD, LibC.ToNative($"/proc/{pid}/fd/0"), 0);
        using Descriptor? output = Descriptor.Open(LibC.AT_FDCWD, LibC.ToNative($"/proc/{pid}/fd/1"), LibC.O_WRONLY);
        if (input is not null && output is not null)
        {
            _input.Replace(input);
            _output.Replace(output);
            _isInputClosed = false;
        }
    }

    private void Dispatch(Frame frame)
    {
        if (frame.Kind == FrameKind.Hello)
        {
            Reset(frame.Session);
            Send(0, FrameKind.Hello, new Writer().Add(GuestProtocol.Version).Add(workload.IsConfigured).Payload);
        }
        else if (frame.Session != _id)
        {
            // An earlier session's frames can arrive late.
        }
        else if (frame.Sequence != ++_received)
        {
            Send(0, FrameKind.Reset, default);
            Reset(id: null);
        }
        else if (frame.Kind == FrameKind.Open && !frame.Payload.IsEmpty)
        {
            var operation = (Operation)frame.Payload.Span[0];
            var channel = new Channel(this, frame.Channel, GuestProtocol.GetWindow(operation));
            channel.Steps = Serve(operation, new Reader(frame.Payload[1..].ToArray()), channel).GetEnumerator();
            _channels[frame.Channel] = channel;
            _order.Add(channel);
        }
        else
        {
            _channels.GetValueOrDefault(frame.Channel)?.Receive(frame);
        }
    }

    private void Reset(uint? id)
    {
        _order.ForEach(static channel => channel.Steps.Dispose());
        _order.Clear();
        _channels.Clear();
        workload.OnSessionEnded();
        _id = id;
        _received = 0;
        _sent = 0;
    }

    private IEnumerable<Pause> Serve(Operation operation, Reader arguments, Channel channel)
    {
        if (_channels.Count > MaxChannels)
        {
            throw new GuestException(GuestError.ResourceExhausted, $"the container is already serving {MaxChannels} operations");
        }

        foreach (Pause pause in workload.Serve(operation, arguments, channel))
        {
            yield return pause;
        }
    }

    // Each pass starts with the channel that found the output full, so that none can starve the others.
    private void StepChannels()
    {
        int start = _first;
        for (int i = 0; i < _order.Count; i++)
        {
            int index = (start + i) % _order.Count;
            _first = HasRoom ? index + 1 : _first;
            Step(_order[index]);
        }

        _order.RemoveAll(static channel => channel.IsClosed);
    }

    private void Step(Channel channel)
    {
        try
        {
            if (!channel.IsClosed && channel.Steps.MoveNext())
            {
                return;
            }

            Send(channel.Id, FrameKind.Result, channel.Result?.Payload ?? default);
        }
        catch (Exception error) when (error is GuestException or OutOfMemoryException)
        {
            GuestException e =
                error as GuestException ?? new(GuestError.ResourceExhausted, "there are too many files for the guest's memory");
            Send(
                channel.Id,
                FrameKind.Error,
                (byte[])[(byte)e.Code, .. Encoding.UTF8.GetBytes(e.Message[..Math.Min(e.Message.Length, 4096)])]
            );
        }

        channel.IsClosed = true;
        channel.Steps.Dispose();
        _channels.Remove(channel.Id);
    }

    private void Flush()
    {
        while (_written < _unsent.WrittenCount && _output.Write(_unsent.WrittenSpan[_written..]) is >= 0 and int count)
        {
            // Nobody will read a closed output.
            _written = count > 0 ? _written + count : _unsent.WrittenCount;
        }

        if (_written == _unsent.WrittenCount)
        {
            _unsent.ResetWrittenCount();
            _written = 0;
        }
    }
}
