// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.DashboardPage.Tests.Browsing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Runs the JavaScript unit tests in the <c>Modules</c> folder. They run in the browser, without a cluster.</summary>
[Level(TestLevel.Smoke)]
public sealed class ModuleTests(ModuleSite site) : IClassFixture<ModuleSite>
{
    public static TheoryData<string> Modules =>
        [
            .. Directory
                .GetFiles(ModuleSite.Folder, "*.test.js")
                .Select(static f => Path.GetFileNameWithoutExtension(f))
                .Order(StringComparer.Ordinal),
        ];

    [Theory]
    [MemberData(nameof(Modules))]
    public async Task Module_InTheBrowser_PassesItsTests(string module)
    {
        await using Tab tab = await Tab.OpenAsync(site.Browser, $"{site.Address}/?module={module}");
        string results = "";
        await Eventually.TrueAsync(
            $"the tests of {module} have ended",
            async () => (results = await tab.RunAsync<string>("() => JSON.stringify(window.results ?? [])")) != "[]",
            () => Task.FromResult(string.Join('\n', tab.Errors))
        );

        using JsonDocument document = JsonDocument.Parse(results);
        string[] failed =
        [
            .. document
                .RootElement.EnumerateArray()
                .Where(static test => test.GetProperty("error").GetString() != "")
                .Select(static test => $"{test.GetProperty("title")}: {test.GetProperty("error")}"),
        ];
        Assert.True(failed.Length == 0, string.Join('\n', failed));
    }
}
