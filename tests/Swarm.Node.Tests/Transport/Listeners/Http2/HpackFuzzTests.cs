// SPDX-License-Identifier: Apache-2.0
using System.Buffers;

namespace Swarm.Hosting.Tests.Transport;

public sealed class HpackFuzzTests
{
    [Fact]
    public Task Frames_AreRejected_OrRewrittenToHeadersThatCanBeRead() =>
        Fuzzer.RunAsync(static () => Task.FromResult<IFuzzTarget>(new Target()));

    // The first byte sets the size of the chunks in which the frames arrive.
    private sealed class Target : IFuzzTarget
    {
        public IEnumerable<byte[]> Examples =>
            [
                [7, 0, 0, 3, 1, 5, 0, 0, 0, 1, 0x82, 0x86, 0x84],
                [1, 0, 0, 6, 1, 0, 0, 0, 0, 1, 0x41, 4, .. "/a/b"u8, 0, 0, 1, 9, 4, 0, 0, 0, 1, 0xbe],
                [200, 0, 0, 9, 1, 0x2c, 0, 0, 0, 3, 1, 0, 0, 0, 0, 16, 0x20, 0x82, 0, 0, 0, 4, 1, 4, 0, 0, 0, 5, 0x41, 0x82, 0x1c, 0x7f],
            ];

        public Task CheckAsync(byte[] input)
        {
            var output = new ArrayBufferWriter<byte>();
            var rewriter = new AuthorityRewriter();
            try
            {
                rewriter.Push("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, new ArrayBufferWriter<byte>());
                foreach (byte[] part in input.Skip(1).Chunk(input.FirstOrDefault() + 1))
                {
                    rewriter.Push(part, output);
                }
            }
            catch (HpackException)
            {
                return Task.CompletedTask;
            }

            const int HeadBytes = 9;
            var block = new List<byte>();
            for (ReadOnlySpan<byte> rest = output.WrittenSpan; rest.Length >= HeadBytes; )
            {
                int end = Math.Min(rest.Length, HeadBytes + ((rest[0] << 16) | (rest[1] << 8) | rest[2]));
                bool hasHeaders = rest[3] is 1 or 9;
                bool isLast = (rest[4] & 4) != 0;
                block.AddRange(hasHeaders ? rest[HeadBytes..end] : []);
                if (hasHeaders && isLast)
                {
                    List<HeaderField> fields = new HpackDecoder(0, 2 * AuthorityRewriter.MaxHeaderListSize).Decode([.. block]);
                    Assert.DoesNotContain(fields, static f =>
                        f.Name.AsSpan().SequenceEqual(":authority"u8) && AuthorityRewriter.IsInvalid(f.Value)
                    );
                    block.Clear();
                }

                rest = rest[end..];
            }

            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
