// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Jobs.Tests;

/// <summary>Compiles random job types and changes to them, and compares what a host accepts with what would really arrive.</summary>
public sealed class JobChangeTests
{
    [Fact]
    [Slow]
    public void ChangedJob_RunsIfItsDataArrives_AndFailsIfNot()
    {
        ulong[] seeds = TestSeeds.Of(fast: 35, all: 350);
        Dictionary<ulong, GeneratedJobChange> changes = seeds.ToDictionary(
            static seed => seed,
            static seed => new GeneratedJobChange(seed)
        );
        Assembly types = Compile(GeneratedJobChange.SharedSource + string.Concat(changes.Values.Select(static change => change.Source)));
        MethodInfo check = typeof(JobChangeTests).GetMethod(nameof(Check), BindingFlags.NonPublic | BindingFlags.Static)!;

        seeds.ForEach(seed =>
        {
            GeneratedJobChange change = changes[seed];
            check
                .MakeGenericMethod(types.GetType($"{change.Name}.Old.Job")!, types.GetType($"{change.Name}.New.Job")!)
                .Invoke(null, BindingFlags.DoNotWrapExceptions, null, [change], null);
        });
    }

    private static void Check<TOld, TNew>(GeneratedJobChange change)
    {
        var job = (TOld)typeof(TOld).GetProperty("Value")!.GetValue(null)!;
        string expected = Describe(typeof(TNew).GetProperty("Value")!.GetValue(null));
        foreach (JsonTypeInfo<TOld> writer in GetContracts<TOld>())
        {
            JobJson.RequireSafeArguments(writer);
            var kind = new TypedJobWork<TOld>(new(), new(), new ServiceCollection().BuildServiceProvider(), writer, static _ => null!);
            ByteString stored = kind.Serialize(job);
            Assert.Equal(Describe(job), Describe(TypedJobWork<TOld>.Deserialize(stored, writer)));

            foreach (JsonTypeInfo<TNew> reader in GetContracts<TNew>())
            {
                bool arrives = !change.DropsValue && Describe(JsonSerializer.Deserialize(stored.Span, reader)) == expected;
                Exception? error = Record.Exception(() => Assert.Equal(expected, Describe(TypedJobWork<TNew>.Deserialize(stored, reader))));
                bool isRight = error is null ? arrives : error is UnreadableJobException && (!arrives || change.MayFail);
                Assert.True(isRight, $"{stored.ToStringUtf8()} gave {error?.Message ?? "no error"}\n{change.Source}");

                if (change.IsReadableAfterOldRelease)
                {
                    ByteString old = ByteString.CopyFrom(JsonSerializer.SerializeToUtf8Bytes(job, writer));
                    Assert.Equal(expected, Describe(TypedJobWork<TNew>.Deserialize(old, reader)));
                }
            }
        }
    }

    private static JsonTypeInfo<T>[] GetContracts<T>()
    {
        string space = typeof(T).Namespace!;
        Type context = typeof(T).Assembly.GetType($"{space}.{space.Replace(".", "", StringComparison.Ordinal)}Json")!;
        var generated = (JsonSerializerContext)context.GetProperty("Default")!.GetValue(null)!;
        return [JobJson.Create<T>(), (JsonTypeInfo<T>)generated.GetTypeInfo(typeof(T))!];
    }

    // Reads the object's fields, so that the comparison owes nothing to the serializer.
    private static string Describe(object? value) =>
        value switch
        {
            null => "null",
            string or bool or IFormattable => $"{value}",
            IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Describe))}]",
            _ => $"{value.GetType().Name}({string.Join(", ", GetFields(value).Select(field => Describe(field.GetValue(value))))})",
        };

    private static FieldInfo[] GetFields(object value) =>
        value.GetType().GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);

    private static Assembly Compile(string source)
    {
        string framework = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        string[] assemblies = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        var compilation = CSharpCompilation.Create(
            "GeneratedJobs",
            [CSharpSyntaxTree.ParseText(source)],
            assemblies
                .Where(path => Path.GetDirectoryName(path) == framework)
                .Select(static path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, allowUnsafe: true)
        );
        Type generator = Assembly
            .LoadFrom(Path.Combine(AppContext.BaseDirectory, "System.Text.Json.SourceGeneration.dll"))
            .GetTypes()
            .Single(static type => type.IsAssignableTo(typeof(IIncrementalGenerator)));
        CSharpGeneratorDriver
            .Create((IIncrementalGenerator)Activator.CreateInstance(generator)!)
            .RunGeneratorsAndUpdateCompilation(compilation, out Compilation complete, out _);

        using var image = new MemoryStream();
        EmitResult result = complete.Emit(image);
        Assert.Empty(result.Diagnostics.Where(static diagnostic => diagnostic.Severity == DiagnosticSeverity.Error).Take(5));
        return Assembly.Load(image.ToArray());
    }
}
