// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Resolves a name in a container ten times a second, without retries.</summary>
/// <param name="shell">Runs a script in the container, and returns its output.</param>
internal sealed class LookupLoop(string name, Func<string, Task<string>> shell)
{
    private string Log => $"/lookups-{name}";

    public async Task StartAsync()
    {
        string lookup = $"nslookup -type=a -retry=1 {name}. 2>&1";
        await Eventually.TrueAsync($"{name} resolves", async () => (await shell(lookup)).Contains("Name:", StringComparison.Ordinal));
        await shell($"touch {Log}; (set -f; until [ -e {Log}.stop ]; do echo $({lookup}) >>{Log}; sleep 0.1; done) >/dev/null 2>&1 &");
    }

    /// <summary>Waits for ten more lookups, and asserts that none has ever failed.</summary>
    public async Task ExpectAnswersAsync()
    {
        async Task<int> CountAsync() => int.Parse(await shell($"wc -l <{Log}"), CultureInfo.InvariantCulture);
        int before = await CountAsync();
        await Eventually.TrueAsync($"{name} is looked up again", async () =>
        {
            Assert.Equal("", await shell($"grep -v Name: {Log}; true"));
            return await CountAsync() >= before + 10;
        });
        Assert.Equal("", await shell($"grep -v Name: {Log}; true"));
    }

    public Task StopAsync() => shell($"touch {Log}.stop");
}
