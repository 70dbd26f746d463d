// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Code that must accept any input. <c>eng/checks/fuzz.sh</c> runs it with a coverage-guided fuzzer.</summary>
internal interface IFuzzTarget : IAsyncDisposable
{
    /// <summary>Gets the seed corpus. Add any input that exposes a bug.</summary>
    IEnumerable<byte[]> Examples { get; }

    /// <summary>Processes one input and throws if an invariant is violated.</summary>
    Task CheckAsync(byte[] input);
}

internal static class Fuzzer
{
    /// <summary>Runs the target on the fuzzer's inputs if the fuzzer launched this process, and on the examples otherwise.</summary>
    /// <param name="create">
    /// Creates the target. Creation is deferred because instrumented code can't run before the fuzzer's first input.
    /// </param>
    public static async Task RunAsync(Func<Task<IFuzzTarget>> create)
    {
        if (Environment.GetEnvironmentVariable("__AFL_SHM_ID") is not null)
        {
            var created = new Lazy<Task<IFuzzTarget>>(() => Task.Run(create));
            SharpFuzz.Fuzzer.Run(stream =>
            {
                using var input = new MemoryStream();
                stream.CopyTo(input);
                Task.Run(async () => await (await created.Value).CheckAsync(input.ToArray())).GetAwaiter().GetResult();
            });
            return;
        }

        await using IFuzzTarget target = await create();
        IEnumerable<byte[]> inputs = Environment.GetEnvironmentVariable("SWARM_FUZZ_REPLAY") is { } file
            ? [await File.ReadAllBytesAsync(file)]
            : target.Examples;
        foreach ((int number, byte[] input) in inputs.Index())
        {
            await target.CheckAsync(input);
            if (Environment.GetEnvironmentVariable("SWARM_FUZZ_EXAMPLES") is { } directory)
            {
                await File.WriteAllBytesAsync(Path.Combine(directory, $"{number}"), input);
            }
        }
    }
}
