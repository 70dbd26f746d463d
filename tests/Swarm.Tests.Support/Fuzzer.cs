// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Code that must accept any input. <c>eng/checks/fuzz.sh</c> runs it with a coverage-guided fuzzer.</summary>
internal interface IFuzzTarget : IAsyncDisposable
{
    /// <summary>Gets the inputs with which the fuzzer starts. Add each input that has found a fault.</summary>
    IEnumerable<byte[]> Examples { get; }

    /// <summary>Processes one input, and throws if a rule does not hold.</summary>
    Task CheckAsync(byte[] input);
}

internal static class Fuzzer
{
    /// <summary>Checks the examples, or the inputs of the fuzzer if it has started this program.</summary>
    /// <param name="create">Creates the target. Instrumented code cannot run before the first input of the fuzzer.</param>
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
