// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Text.RegularExpressions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that the tables in src/Swarm.Api/WIRE.md match the contracts and a manager's responses.</summary>
public sealed partial class WireCompatTests
{
    private static readonly string Text = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "src", "Swarm.Api", "WIRE.md"));

    private static readonly Dictionary<string, (string Who, string Answer, string Sentence)> Table = Read();

    private static readonly Dictionary<string, AllowedCallers> Roles = new(
        new FeatureRoles([.. SwarmManager.DefaultFeatures, new JobsFeature()])
            .All.Concat(MethodPolicy.DashboardLinks)
            .Select(m => KeyValuePair.Create(m.Key, m.Value.Callers))
    );

    [Fact]
    public void Table_HoldsEveryMethodWithItsCallers() =>
        Assert.Equal(Roles.Select(m => (m.Key, Who(m.Value))).Order(), Table.Select(m => (m.Key, m.Value.Who)).Order());

    [Fact]
    public async Task Table_SaysWhatAManagerAnswers()
    {
        // The manager forwards calls to the leader, so it needs one.
        await using var cluster = await LeadingManager.StartAsync(TestContext.Current.CancellationToken);
        var binder = new ResponseBinder(LeadingManager.Call);
        foreach (Grpc.Core.ServerServiceDefinition service in cluster.Manager.RemoteServices)
        {
            service.BindService(binder);
        }

        Assert.Equal(
            Table.Select(m => (m.Key, m.Value.Answer, m.Value.Sentence)).Order(),
            Roles
                .Keys.Select(m =>
                    binder.Messages.TryGetValue(m, out string? rejection)
                        ? (m, rejection.Length == 0 ? "supported" : "unimplemented", rejection)
                        : (m, "not there", "")
                )
                .Order()
        );
    }

    [Fact]
    public void RejectedRequests_AreTheRulesThatSayUnimplemented()
    {
        Type rules = typeof(SwarmManager).Assembly.GetType("Swarm.Manager.ControlRules", throwOnError: true)!;
        IEnumerable<(string, string)> inCode = new[] { rules, typeof(SpecRules) }
            .SelectMany(t => t.GetFields(BindingFlags.Static | BindingFlags.Public))
            .Select(f => f.GetValue(null))
            .OfType<SpecRule>()
            .Where(r => r.Code == SwarmErrorCode.Unimplemented)
            .Select(r => (r.Id, r.Text));

        Assert.Equal(inCode.Order(), Rule().Matches(Text).Select(m => (m.Groups[1].Value, m.Groups[2].Value)).Order());
    }

    private static string Who(AllowedCallers callers) =>
        callers switch
        {
            _ when callers.HasFlag(AllowedCallers.SandboxClient) => "sandbox-only client, " + Who(callers & ~AllowedCallers.SandboxClient),
            AllowedCallers.Manager => "manager",
            AllowedCallers.Manager | AllowedCallers.Worker => "worker, manager",
            AllowedCallers.Manager | AllowedCallers.Worker | AllowedCallers.ReservedWorker => "worker, reserved worker, manager",
            AllowedCallers.Manager | AllowedCallers.Client => "writing client, manager",
            AllowedCallers.Manager | AllowedCallers.Client | AllowedCallers.ExceptWorkers =>
                "writing client with its own certificate, manager",
            AllowedCallers.Manager | AllowedCallers.Client | AllowedCallers.ReadOnlyClient => "client, manager",
            AllowedCallers.Manager | AllowedCallers.Client | AllowedCallers.ReadOnlyClient | AllowedCallers.ExceptWorkers =>
                "client with its own certificate, manager",
            AllowedCallers.Manager | AllowedCallers.Worker | AllowedCallers.Client | AllowedCallers.RestrictedClient =>
                "worker, writing client, restricted client, manager",
            AllowedCallers.Manager | AllowedCallers.Worker | AllowedCallers.Client | AllowedCallers.ReadOnlyClient =>
                "worker, client, manager",
            _ => callers.HasFlag(AllowedCallers.Client) ? "anyone" : "anyone except clients",
        };

    private static Dictionary<string, (string, string, string)> Read()
    {
        var table = new Dictionary<string, (string, string, string)>(StringComparer.Ordinal);
        string service = "";
        foreach (string line in Text.Split('\n'))
        {
            if (line.StartsWith("### ", StringComparison.Ordinal))
            {
                service = line[4..].Trim();
            }

            if (Row().Match(line) is { Success: true } row)
            {
                table.Add($"/{service}/{row.Groups[1].Value}", (row.Groups[2].Value, row.Groups[3].Value, row.Groups[4].Value.Trim()));
            }
        }

        return table;
    }

    [GeneratedRegex(@"^\| `([A-Z]\w+)` \| ([^|]+?) \| ([^|]+?) \|([^|]*)\|$")]
    private static partial Regex Row();

    [GeneratedRegex(@"^\| `([a-z][a-z-]+)` \| ([^|]+?) \|$", RegexOptions.Multiline)]
    private static partial Regex Rule();
}
