// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>
/// Decompresses LZW data with GIF-style codes of 9 to 12 bits (Welch, "A technique for high-performance data compression", 1984).
/// </summary>
internal static class Lzw
{
    private const int ClearCode = 256;
    private const int EndCode = 257;
    private const int FirstFreeCode = 258;
    private const int MinWidth = 9;
    private const int MaxWidth = 12;
    private const int Codes = 1 << MaxWidth;

    /// <summary>Decompresses data.</summary>
    /// <param name="data">The compressed data.</param>
    /// <param name="maxBytes">The maximum size of the result.</param>
    /// <returns>The original data.</returns>
    /// <exception cref="InvalidDataException">The data is corrupt, or the result is too large.</exception>
    public static ReadOnlyMemory<byte> Decompress(ReadOnlySpan<byte> data, int maxBytes)
    {
        // Each code refers to a range of the output written so far.
        int[] starts = new int[Codes];
        int[] lengths = new int[Codes];
        byte[] output = new byte[Math.Min(maxBytes, Math.Max(256, 4L * data.Length))];
        int written = 0;
        int next = FirstFreeCode;
        int width = MinWidth;
        int lastLength = 0;
        uint bits = 0;
        int bitCount = 0;
        int at = 0;
        while (true)
        {
            for (; bitCount < width; bitCount += 8)
            {
                if (at == data.Length)
                {
                    throw new InvalidDataException("compressed data has no end code");
                }

                bits |= (uint)data[at++] << bitCount;
            }

            int code = (int)(bits & ((1u << width) - 1));
            bits >>= width;
            bitCount -= width;
            if (code == EndCode)
            {
                return output.AsMemory(0, written);
            }

            if (code == ClearCode)
            {
                next = FirstFreeCode;
                width = MinWidth;
                lastLength = 0;
                continue;
            }

            // The new dictionary entry is the previous sequence plus the first byte of the current one.
            bool isNew = lastLength > 0 && next < Codes;
            if (isNew)
            {
                starts[next] = written - lastLength;
                lengths[next] = lastLength + 1;
            }

            int length;
            if (code < ClearCode)
            {
                length = 1;
            }
            else if (code < next || (isNew && code == next))
            {
                length = lengths[code];
            }
            else
            {
                length = 0;
            }

            if (length == 0 || written + length > maxBytes)
            {
                throw new InvalidDataException(length == 0 ? "compressed data is corrupt" : $"decompressed data exceeds {maxBytes} bytes");
            }

            if (written + length > output.Length)
            {
                Array.Resize(ref output, (int)Math.Min(maxBytes, Math.Max(written + length, 2L * output.Length)));
            }

            if (code < ClearCode)
            {
                output[written] = (byte)code;
            }
            else
            {
                // Copy byte by byte, because the source range can overlap the bytes being written.
                for (int i = 0; i < length; i++)
                {
                    output[written + i] = output[starts[code] + i];
                }
            }

            written += length;
            lastLength = length;
            next += isNew ? 1 : 0;
            width += next == 1 << width && width < MaxWidth ? 1 : 0;
        }
    }
}
