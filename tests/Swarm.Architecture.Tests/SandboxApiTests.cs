// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Google.Protobuf;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Swarm.Client;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that the API for runs and sandboxes rejects misplaced settings at compile time, and hides the wire format.</summary>
public sealed class SandboxApiTests
{
    private const string ContainerRun = "RunBuilder.Image(\"a\")";
    private const string ProcessRun = "RunBuilder.Process(\"a\")";
    private const string ContainerSandbox = "Sandbox.Image(\"a\")";
    private const string ProcessSandbox = "Sandbox.Process(\"a\")";

    private static readonly string[] Builders = [ContainerRun, ProcessRun, ContainerSandbox, ProcessSandbox];

    private static readonly (string[] Settings, string[] AppliesTo)[] Groups =
    [
        (["Env(\"A\", \"b\")", "File(\"a\", \"b\")", "Limit(cpus: 1)", "LostAfter(default)"], Builders),
        (
            [
                "AllowInternet()",
                "AllowEgress()",
                "AllowDomains()",
                "AllowPackageManagers()",
                "Container(c => { })",
                "InMemory()",
                "MaxProcesses(1)",
                "Network(\"a\")",
                "Trusted()",
            ],
            [ContainerRun, ContainerSandbox]
        ),
        (["Collect(\"a\")", "Input(\"a\")", "KeepResult(default)", "MaxOutput(1)", "Timeout(default)"], [ContainerRun, ProcessRun]),
        (["ExpireAfter(default)", "ExpireWhenIdle(default)", "ReadyOnPort(80)"], [ContainerSandbox, ProcessSandbox]),
        (["SuspendWhenIdle(default)"], [ContainerSandbox]),
        (["OpenInput()"], [ContainerRun]),
        (["Replicas(2)", "Replicas(1, 3)"], []),
    ];

    // One compilation for all rows, because loading the references is the slow part.
    [Fact]
    public void Setting_CompilesOnlyWhereItApplies()
    {
        // The call to Label shows that a shared setting keeps the builder's type.
        Dictionary<string, bool> calls = (
            from @group in Groups
            from setting in @group.Settings
            from builder in Builders
            select ($"{builder}.Label(\"a\", \"b\").{setting}", @group.AppliesTo.Contains(builder))
        ).ToDictionary();
        calls["default(ServiceBuilder).Replicas(2).Replicas(1, 3)"] = true;
        IEnumerable<SyntaxTree> trees = calls.Keys.Select(
            static (call, i) =>
                CSharpSyntaxTree.ParseText($"using Swarm.Client; using Swarm.Core; class C{i} {{ object o = {call}; }}", path: call)
        );

        IEnumerable<string?> rejected = CSharpCompilation
            .Create("User", trees, FolderTests.Assemblies, new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary))
            .GetDiagnostics(TestContext.Current.CancellationToken)
            .Where(static d => d.Severity == DiagnosticSeverity.Error)
            .Select(static d => d.Location.SourceTree?.FilePath);

        Assert.Equal(
            calls.Where(static call => !call.Value).Select(static call => call.Key).Order(StringComparer.Ordinal),
            rejected.Distinct().Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void PublicMembers_ExposeNoProtobufTypes()
    {
        HashSet<string> names =
        [
            .. RepositoryRoot.Files("src/Swarm.Client/Sandboxes", "*.cs").Select(static file => Path.GetFileName(file).Split('.')[0]),
        ];
        Type[] types = [.. typeof(Sandbox).Assembly.GetExportedTypes().Where(type => names.Contains(type.Name))];

        // These two hand out the builders for services, which can edit the spec itself.
        string[] escapeHatches = ["WorkloadBuilderExtensions.Configure", "WorkloadBuilderExtensions.Container"];

        Assert.Contains(typeof(RunHandle), types);
        Assert.Equal(escapeHatches, FindLeaks(types));
        Assert.Contains("TaskOperations.ExecAsync", FindLeaks([typeof(TaskOperations)]));
    }

    private static string[] FindLeaks(Type[] types) =>
        [
            .. types
                .SelectMany(GetMembers)
                .Where(member => GetSignature(member).Any(type => Leaks(type, [.. types])))
                .Select(static member => $"{member.DeclaringType!.Name}.{member.Name}")
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];

    // Follows the members of the project's other types, because they can leak on the API's behalf.
    private static bool Leaks(Type type, HashSet<Type> visited)
    {
        if (type.Assembly == typeof(IMessage).Assembly || type.Assembly == typeof(Api.ServiceSpec).Assembly)
        {
            return true;
        }

        if (!visited.Add(type))
        {
            return false;
        }

        IEnumerable<Type> parts = type.HasElementType ? [type.GetElementType()!] : type.GenericTypeArguments;
        if (type.Namespace?.StartsWith("Swarm", StringComparison.Ordinal) == true)
        {
            parts = parts.Concat(GetMembers(type).SelectMany(GetSignature));
        }

        return parts.Any(part => Leaks(part, visited));
    }

    private static IEnumerable<MemberInfo> GetMembers(Type type) =>
        type.GetMembers(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static)
            .Where(static member =>
                member is MethodBase { IsPublic: true } or MethodBase { IsFamily: true } or FieldInfo { IsPublic: true }
            );

    private static IEnumerable<Type> GetSignature(MemberInfo member) =>
        member switch
        {
            MethodInfo method => method.GetParameters().Select(static p => p.ParameterType).Append(method.ReturnType),
            MethodBase constructor => constructor.GetParameters().Select(static p => p.ParameterType),
            _ => [((FieldInfo)member).FieldType],
        };
}
