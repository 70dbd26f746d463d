// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the completions offered to shells.</summary>
public sealed class CompletionTests
{
    [Theory]
    [InlineData("scale", "service", "sc")]
    [InlineData("start-first stop-first", "service", "update", "web", "--update-order", "")]
    [InlineData("json", "node", "ls", "--format", "=", "js")]
    [InlineData("--quiet", "service", "ls", "--qu")]
    [InlineData("--socket", "service", "ls", "--so")]
    [InlineData("bash fish zsh", "completion", "")]
    [InlineData("web web-2", "service", "rm", "")]
    [InlineData("web web-2", "service", "rm", "web", "we")]
    [InlineData("web-2= web=", "service", "scale", "w")]
    [InlineData("web web-2", "-n", "service", "logs", "--tail", "5", "w")]
    [InlineData("node-1", "node", "drain", "")]
    [InlineData("node-1", "node", "drain", "node-1", "")]
    [InlineData("", "node", "update", "node-1", "")]
    [InlineData("", "service", "create", "--name", "w")]
    [InlineData("t1", "task", "exec", "")]
    [InlineData("t1 t2", "task", "logs", "")]
    [InlineData("", "nonsense", "")]
    public async Task Complete_Words_AreThoseThatCanFollow(string expected, params string[] words)
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), TestContext.Current.CancellationToken);
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web-2"), TestContext.Current.CancellationToken);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Task("t1", TestObjects.Service()));
        await manager.PutAsync(TestObjects.Task("t2", TestObjects.Service(), state: TaskState.Failed));

        CtlResult result = await manager.CtlAsync(["__complete", "--", .. words]);

        string[] lines = result.Succeeded().Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(expected, string.Join(' ', lines.Select(static l => l.Split('\t')[0]).Order(StringComparer.Ordinal)));
    }

    [Fact]
    public async Task Complete_Descriptions_ComeFromTheHelp()
    {
        await using TestManager manager = await TestManager.StartAsync();

        Assert.Equal(
            "scale\tScale one or more replicated services\n",
            (await manager.CtlAsync("__complete", "--", "service", "sc")).Output
        );
        Assert.DoesNotContain("__complete", (await manager.CtlAsync("--help")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bash", "complete -o default -F _swarmctl swarmctl")]
    [InlineData("zsh", "compdef _swarmctl swarmctl")]
    [InlineData("fish", "complete -c swarmctl")]
    public async Task Completion_Shell_PrintsItsScript(string shell, string line)
    {
        await using TestManager manager = await TestManager.StartAsync();

        Assert.Contains(line, (await manager.CtlAsync("completion", shell)).Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_OfACommand_IsTheSameAsItsFlag()
    {
        await using TestManager manager = await TestManager.StartAsync();

        Assert.Equal(
            (await manager.CtlAsync("service", "scale", "--help")).Succeeded().Output,
            (await manager.CtlAsync("help", "service", "scale")).Succeeded().Output
        );
    }
}
