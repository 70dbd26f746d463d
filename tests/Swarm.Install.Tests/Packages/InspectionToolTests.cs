// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Packages.Tests;

/// <summary>Runs the guide's Entity Framework Core migration, and other tools that start an application for their own purposes.</summary>
[Collection(PackedPackages.Name)]
[Level(TestLevel.Long)]
public sealed partial class InspectionToolTests(PackedPackages packages)
{
    private const string Version = "11.0.*";

    private const string Project = $"""
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <NuGetAudit>false</NuGetAudit>
            <OpenApiGenerateDocumentsOnBuild>false</OpenApiGenerateDocumentsOnBuild>
            <RestoreAdditionalProjectSources>FEED</RestoreAdditionalProjectSources>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="Swarm.Hosting" Version="{PackedPackages.Version}" />
            <PackageReference Include="Microsoft.AspNetCore.OpenApi" Version="{Version}" />
            <PackageReference Include="Microsoft.Extensions.ApiDescription.Server" Version="{Version}" />
            <PackageReference Include="Microsoft.EntityFrameworkCore.Sqlite" Version="{Version}" />
            <PackageReference Include="Microsoft.EntityFrameworkCore.Design" Version="{Version}" />
          </ItemGroup>
        </Project>
        """;

    private const string Services = """
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddOpenApi().AddDbContext<ShopDb>(db => db.UseSqlite("Data Source=" + builder.Configuration["Database"]));
        builder.Services.AddSwarmNode().AddJob<Order, OrderHandler>().AddSharedDataProtection();

        """;

    // Interceptors often depend on the queue, so the EF Core tools create the node too.
    private const string Classes = """

        public record Order(int Id);

        public class OrderHandler : IJobHandler<Order>
        {
            public Task HandleAsync(Order job, JobAttempt attempt, CancellationToken stop) => Task.CompletedTask;
        }

        public class ShopDb(DbContextOptions<ShopDb> options, IJobClient jobs) : DbContext(options)
        {
            public IJobClient Jobs => jobs;
            public DbSet<Order> Orders => Set<Order>();
        }
        """;

    [Fact]
    public async Task Migration_OfThePage_Runs_AndToolsStartNoNodeBesideIt()
    {
        string app = Directory.CreateDirectory(Path.Combine(packages.Home, "migration")).FullName;
        string example = DocumentedCode.First("docs/explanations/start-and-stop.md");
        string program = example.Replace("builder.Services", Services + "builder.Services", StringComparison.Ordinal) + Classes;
        await File.WriteAllTextAsync(Path.Combine(app, "app.csproj"), Project.Replace("FEED", packages.Packages, StringComparison.Ordinal));
        await File.WriteAllTextAsync(Path.Combine(app, "Program.cs"), program);
        var variables = new Dictionary<string, string>(packages.ProjectVariables)
        {
            ["Swarm__StateDirectory"] = Path.Combine(packages.Home, "migration-node"),
            ["Database"] = Path.Combine(packages.Home, "shop.db"),
            ["ASPNETCORE_URLS"] = $"http://127.0.0.1:{TestPorts.Take()}",
        };
        (
            await RunAsync(
                $"dotnet tool install dotnet-ef --version '{Version}' --tool-path ../ef && dotnet build && ../ef/dotnet-ef migrations add First --no-build && dotnet build"
            )
        ).Succeeded();
        Assert.False(Directory.Exists(variables["Swarm__StateDirectory"]));

        await using NodeProcess running = NodeProcess.StartProgram(Path.Combine(app, "bin", "Debug", "net11.0", "app"), variables);
        await Eventually.TrueAsync(() => running.Output.Contains("Application started", StringComparison.Ordinal), () => running.Output);

        Assert.Contains("CREATE TABLE \"Orders\"", running.Output, StringComparison.Ordinal);
        Assert.Contains(
            "_First",
            (await RunAsync("../ef/dotnet-ef migrations list --no-build")).Succeeded().Output,
            StringComparison.Ordinal
        );
        const string Document = "Swarm__Peers=a,b,c dotnet build -p:OpenApiGenerateDocumentsOnBuild=true --output ../document";
        string advice = Advice().Match((await RunAsync(Document)).Output).Value;
        Assert.NotEmpty(advice);
        await File.WriteAllTextAsync(
            Path.Combine(app, "Program.cs"),
            "using System.Reflection;\n"
                + program.Replace("await using (IClusterLock", $"{advice} await using (IClusterLock", StringComparison.Ordinal)
        );
        (await RunAsync(Document)).Succeeded();
        Assert.True(File.Exists(Path.Combine(app, "obj", "app.json")));
        Assert.Equal(0, await running.StopAsync());

        Task<ToolResult> RunAsync(string command) => Tool.RunLongProgramAsync("bash", variables, "-c", $"cd \"$0\" && {command}", app);
    }

    [GeneratedRegex(@"if \(Assembly.*?Insider""\)")]
    private static partial Regex Advice();
}
