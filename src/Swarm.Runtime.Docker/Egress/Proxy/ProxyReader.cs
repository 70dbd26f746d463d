// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>Reads lines and bytes from an untrusted peer through one fixed buffer. Not thread-safe.</summary>
internal sealed class ProxyReader(Stream stream)
{
    private const int BufferBytes = 32 * 1024;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private Memory<byte> _unread;
    private long _total;

    /// <summary>Gets how many bytes have arrived. Any thread can read it.</summary>
    public long Total => Interlocked.Read(ref _total);

    /// <summary>Returns the next byte without consuming it.</summary>
    /// <exception cref="EndOfStreamException">The peer has finished sending.</exception>
    public async Task<byte> PeekAsync(CancellationToken stop) =>
        !_unread.IsEmpty || await FillAsync(stop) ? _unread.Span[0] : throw new EndOfStreamException();

    /// <summary>Reads a line as Latin-1, which preserves every byte.</summary>
    /// <exception cref="ProxyException">The line is too long, or contains a control character.</exception>
    public async Task<string> ReadLineAsync(CancellationToken stop)
    {
        int end = 0;
        while (!FindLineFeed(ref end))
        {
            if (_unread.Length == BufferBytes)
            {
                throw ProxyException.Invalid($"a line exceeds {BufferBytes} bytes");
            }

            if (!await FillAsync(stop))
            {
                throw new EndOfStreamException();
            }
        }

        string line = Encoding.Latin1.GetString(_unread.Span[..end]);
        _unread = _unread[(end + 1)..];
        return line.EndsWith('\r') ? line[..^1] : line;
    }

    /// <summary>Copies exactly this many bytes.</summary>
    public async Task CopyAsync(Stream destination, long count, CancellationToken stop)
    {
        while (count > 0)
        {
            await PeekAsync(stop);
            Memory<byte> part = _unread[..(int)Math.Min(count, _unread.Length)];
            _unread = _unread[part.Length..];
            count -= part.Length;
            await destination.WriteAsync(part, stop);
        }
    }

    public async Task CopyToEndAsync(Stream destination, CancellationToken stop)
    {
        while (!_unread.IsEmpty || await FillAsync(stop))
        {
            await CopyAsync(destination, _unread.Length, stop);
        }
    }

    // Failing at the first control character keeps a binary protocol from waiting for a timeout.
    private bool FindLineFeed(ref int index)
    {
        for (ReadOnlySpan<byte> bytes = _unread.Span; index < bytes.Length; index++)
        {
            if (bytes[index] == '\n')
            {
                return true;
            }

            bool followsReturn = index > 0 && bytes[index - 1] == '\r';
            if (followsReturn || (char)bytes[index] is < ' ' and not ('\t' or '\r'))
            {
                throw ProxyException.Invalid("only HTTP/1 and TLS are supported");
            }
        }

        return false;
    }

    private async Task<bool> FillAsync(CancellationToken stop)
    {
        _unread.CopyTo(_buffer);
        _unread = _buffer.AsMemory(0, _unread.Length);
        int count = await stream.ReadAsync(_buffer.AsMemory(_unread.Length), stop);
        _unread = _buffer.AsMemory(0, _unread.Length + count);
        Interlocked.Add(ref _total, count);
        return count > 0;
    }
}
