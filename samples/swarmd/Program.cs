// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarmd;

RootCommand root = SwarmdCommand.Create();
ParseResult parsed = root.Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = OptionsFile.TryRead });
if (parsed.Errors.Count > 0)
{
    foreach (string problem in CommandLineErrors.Describe(parsed))
    {
        await Console.Error.WriteLineAsync($"Error: {problem}");
    }

    return 1;
}

// Disable System.CommandLine's termination timeout, which would kill the node after 2 s. The node has its own timeout for stopping tasks.
return await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
