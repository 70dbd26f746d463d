// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose.Tests;

public sealed class EnvFileFuzzTests
{
    [Fact]
    public Task EnvFiles_GiveAStackOrAnErrorForTheUser() => Fuzzer.RunAsync(static () => Task.FromResult<IFuzzTarget>(new EnvTarget()));

    // The input is both the .env file, whose values are interpolated, and a service's env_file.
    private sealed class EnvTarget : IFuzzTarget
    {
        private static readonly byte[] _example =
        [
            .. "# note\r\nA=1\nB=\"x\\n${A:-$C}\" # note\nC='$$'\nD=${B:+${E-a}${A:?unset}}$\nF\n"u8,
        ];

        public IEnumerable<byte[]> Examples => [_example];

        public Task CheckAsync(byte[] input)
        {
            var options = new ComposeOptions { Variables = new Dictionary<string, string>(), ReadFile = _ => input };
            try
            {
                ComposeFile.Parse("shop", "services: { web: { image: a, env_file: a.env, labels: { d: $D } } }", options);
            }
            catch (SwarmException) when (!input.SequenceEqual(_example))
            {
                // The user gets this message.
            }

            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
