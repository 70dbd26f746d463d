// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker.Logs;

/// <summary>
/// Converts one stream of Podman's log to Docker's format. Podman puts a timestamp before every write, even in the middle of a line, and
/// sends no details field. Not thread-safe.
/// </summary>
internal sealed class PodmanLogFrames
{
    private bool _isWithinLine;

    public byte[] Convert(ReadOnlySpan<byte> frame)
    {
        // A frame that took several reads has a timestamp only in the first.
        int space = frame.IndexOf((byte)' ');
        bool hasTimestamp = space is >= 20 and <= 40 && frame[4] == '-' && frame[10] == 'T' && frame[13] == ':';
        byte[] converted;
        if (!hasTimestamp)
        {
            converted = frame.ToArray();
        }
        else if (_isWithinLine)
        {
            converted = frame[(space + 1)..].ToArray();
        }
        else
        {
            converted = [.. frame[..space], (byte)' ', .. frame[space..]];
        }

        _isWithinLine = frame is not [.., (byte)'\n'];
        return converted;
    }
}
