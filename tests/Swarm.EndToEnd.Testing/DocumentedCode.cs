// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Compiles and runs the C# samples in the documentation. Each code block is compiled as a separate program with implicit usings and runs
/// in-process with its output captured. Put any declarations it needs in a preceding <c>&lt;!-- given: ... --&gt;</c> comment.
/// </summary>
public static partial class DocumentedCode
{
    private const string MainStart = "Main(string[] args)\n{";

    private const string ImplicitUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    private const string CapturedConsole = """
        public static class Console
        {
            private static readonly StringWriter Printed = new();

            public static bool IsFirstRun { get; set; }

            public static string Output { get { lock (Printed) { return Printed.ToString(); } } }

            public static void WriteLine(object value) { lock (Printed) { Printed.WriteLine(value); } }
        }
        """;

    // The SDK hides CS1701, a library's reference to an older framework. CS8321 is a method that an example declares for its reader to call.
    private static readonly string[] HarmlessWarnings = ["CS1701", "CS8321"];

    private static readonly Lazy<MetadataReference[]> References = new(() =>
        [
            .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
                .Split(Path.PathSeparator)
                .Select(p => MetadataReference.CreateFromFile(p)),
        ]
    );

    /// <summary>Returns whether a document contains a C# code block.</summary>
    /// <param name="document">The document path, relative to the repository root.</param>
    public static bool HasCodeBlock(string document) => Block().IsMatch(Read(document));

    /// <summary>Gets the first C# code block in a document.</summary>
    /// <param name="document">The document path, relative to the repository root.</param>
    public static string First(string document) => Block().Match(Read(document)).Groups["code"].Value;

    /// <summary>Compiles every C# code block in a document and returns the errors, or an empty string if there are none.</summary>
    /// <param name="document">The document path, relative to the repository root.</param>
    /// <param name="threshold">The lowest severity that counts as an error.</param>
    public static string GetCompileErrors(string document, DiagnosticSeverity threshold = DiagnosticSeverity.Error) =>
        string.Join('\n', Block().Matches(Read(document)).SelectMany(m => Emit(Stream.Null, threshold, Program(m))));

    /// <summary>Returns a substitution that gives an example's node a state directory in place of the default one.</summary>
    public static (string From, string To) StateIn(string directory) =>
        (MainStart, $"{MainStart} args = [.. args, @\"--Swarm:StateDirectory={directory}\"];");

    /// <summary>Runs a C# code block. One that keeps state, in a cluster or on disk, runs a second time on that state.</summary>
    /// <param name="document">The document path, relative to the repository root.</param>
    /// <param name="words">A substring that uniquely identifies the block.</param>
    /// <param name="replaced">Substitutions to apply to the code, such as paths, ports and images.</param>
    /// <remarks>Substituted code can read <c>Console.Output</c>, and <c>Console.IsFirstRun</c> to do its own setup only once.</remarks>
    /// <returns>The console output of the first run.</returns>
    public static async Task<string> RunAsync(string document, string words, params (string From, string To)[] replaced)
    {
        Match block = Block().Matches(Read(document)).Single(m => m.Groups["code"].Value.Contains(words, StringComparison.Ordinal));
        string source = Program(block);
        foreach ((string from, string to) in replaced)
        {
            if (!source.Contains(from, StringComparison.Ordinal))
            {
                throw new InvalidOperationException($"{document} does not contain '{from}'. Change the document or the test.");
            }

            source = source.Replace(from, to, StringComparison.Ordinal);
        }

        using var image = new MemoryStream();
        string problems = string.Join('\n', Emit(image, DiagnosticSeverity.Error, source, CapturedConsole));
        if (problems.Length > 0)
        {
            throw new InvalidOperationException(problems);
        }

        string printed = await RunMainAsync(image.ToArray(), isFirstRun: true);
        if (State().IsMatch(block.Value))
        {
            try
            {
                await RunMainAsync(image.ToArray(), isFirstRun: false);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"The example in {document} fails when it runs a second time: {e.Message}", e);
            }
        }

        return printed;
    }

    // Each run loads its own copy of the program, so that static fields start empty, as in a new process.
    private static async Task<string> RunMainAsync(byte[] image, bool isFirstRun)
    {
        Assembly program = Assembly.Load(image);
        program.GetType("Console")!.GetProperty("IsFirstRun")!.SetValue(null, isFirstRun);
        MethodInfo main = program.GetType("Program")!.GetMethod("Main", BindingFlags.Static | BindingFlags.NonPublic)!;
        await (Task)main.Invoke(null, [(string[])["--Logging:LogLevel:Default=Warning"]])!;
        return (string)program.GetType("Console")!.GetProperty("Output")!.GetValue(null)!;
    }

    private static string Read(string document) => File.ReadAllText(Path.Combine(Tool.Root, document));

    private static IEnumerable<string> Emit(Stream image, DiagnosticSeverity threshold, params string[] sources)
    {
        var options = new CSharpParseOptions(LanguageVersion.Latest);
        return CSharpCompilation
            .Create(
                "Documented" + Guid.NewGuid().ToString("N"),
                sources.Append(ImplicitUsings).Select(s => CSharpSyntaxTree.ParseText(s, options)),
                References.Value,
                new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable)
            )
            .Emit(image)
            .Diagnostics.Where(d => d.Severity >= threshold && !HarmlessWarnings.Contains(d.Id))
            .Select(d => d.ToString());
    }

    // A block starts with using directives and may end with type declarations. The lines in between become the body of Main, with the
    // "given" declarations in scope.
    private static string Program(Match block)
    {
        string given = block.Groups["given"].Value;
        string[] lines = block.Groups["code"].Value.Split('\n');
        int body = Array.FindLastIndex(lines, l => Using().IsMatch(l)) + 1;
        int types = Array.FindIndex(lines, l => TypeDeclaration().IsMatch(l)) is >= 0 and var first ? first : lines.Length;
        return new StringBuilder()
            .AppendJoin('\n', lines[..body])
            .AppendLine("\ninternal static class Program\n{")
            .AppendLine($"#pragma warning disable\n{given}\n#pragma warning restore") // Readers don't see or copy these declarations.
            .AppendLine($"private static async System.Threading.Tasks.Task {MainStart}\nawait System.Threading.Tasks.Task.CompletedTask;")
            .AppendJoin('\n', lines[body..types])
            .AppendLine("\n}") // The last line can be a comment.
            .AppendJoin('\n', lines[types..])
            .AppendLine("}")
            .ToString();
    }

    [GeneratedRegex(@"(<!-- given:(?<given>(?:(?!-->)[\s\S])*)-->\s*)?```csharp\r?\n(?<code>[\s\S]*?)```")]
    private static partial Regex Block();

    [GeneratedRegex(@"SwarmClient|AddSwarm(?!Cluster)|AddRaftGroup|Directory|Storage|\.Save\(|""/(tmp|var)/")]
    private static partial Regex State();

    [GeneratedRegex(@"^using [\w.= ]+;\s*$")]
    private static partial Regex Using();

    [GeneratedRegex(@"^((public|internal|sealed|abstract|static) )*(class|record|struct|interface) ")]
    private static partial Regex TypeDeclaration();
}
