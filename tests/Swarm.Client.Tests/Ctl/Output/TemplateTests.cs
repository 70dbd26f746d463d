// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests <c>--format</c> templates.</summary>
public sealed class TemplateTests
{
    [Theory]
    [InlineData("{{.ID}} {{.Name}}", "s1 web")]
    [InlineData("{{.Spec.Name}}", "web")]
    [InlineData("{{.spec.task.container.image}}", "busybox:local")]
    [InlineData("{{.Spec.Replicated.Replicas}}", "2")]
    [InlineData("{{json .Spec.Labels}}", "{\"a.b\":\"1\",\"c\":\"x\\\"y\"}")]
    [InlineData("{{index .Spec.Labels \"a.b\"}}/{{index .Spec.Labels `none`}}", "1/")]
    [InlineData("{{range .Spec.Task.Container.Env}}<{{.}}>{{end}}", "<A=1><B=2>")]
    [InlineData("{{range .Spec.Task.Container.Args}}x{{else}}none{{end}}", "none")]
    [InlineData("{{if .UpdateStatus}}yes{{else}}no{{end}}", "no")]
    [InlineData("{{if eq .Name \"web\"}}{{.Name | upper}}{{end}}", "WEB")]
    [InlineData("{{join .Spec.Task.Container.Env \",\"}} {{len .Spec.Task.Container.Env}}", "A=1,B=2 2")]
    [InlineData("{{.UpdateStatus.State}}", "")]
    [InlineData("{{.Spec.Task.Container.Env}}", "[A=1 B=2]")]
    [InlineData("a\\tb\\n{{- .ID -}}  c", "a\tbs1c")]
    [InlineData("{{range .Spec.Task.Container.Env}}{{$.ID}}{{end}}", "s1s1")]
    [InlineData(
        "{{range .Spec.Labels}}{{range $.Spec.Task.Container.Env -}} {{.}} {{- end}}:{{.}} {{else}}x{{end}}{{.ID}}",
        "A=1B=2:1 A=1B=2:x\"y s1"
    )]
    [InlineData("{{if .UpdateStatus}}{{.Nothing}}{{else if eq (len .ID) 2}}y{{else}}z{{end}}{{/* nothing */}}", "y")]
    [InlineData("a {{-json.ID-}} b", "a\"s1\"b")]
    public void Format_Service_HasTheFields(string template, string text) => Assert.Equal(text, Template.Parse(template).Format(Sample()));

    [Theory]
    [InlineData("{{.Nothing}}", "unknown field 'Nothing'. Available fields: id, meta, spec")]
    [InlineData("{{.ID.Name}}", "unknown field 'Name' in 's1'")]
    [InlineData("{{Name}}", "unknown function 'Name'. Fields start with a dot")]
    [InlineData("{{.ID", "{{ at character 1: {{ has no matching }}")]
    [InlineData("{{if .ID}}x", "{{if}} has no matching {{end}}")]
    [InlineData("{{range .Spec.Labels}}x", "{{range}} has no matching {{end}}")]
    [InlineData("{{end}}", "{{end}} has no matching {{if}}")]
    [InlineData("{{}}", "the expression is empty")]
    [InlineData("{{.ID .Name}}", "'.ID' is not a function")]
    [InlineData("{{.ID & 1}}", "'&' is not expected in {{.ID & 1}}")]
    [InlineData("{{join .ID}}", "function 'join' requires 2 arguments")]
    [InlineData("{{upper name}}", "'name' is not a value")]
    public void Format_Mistake_IsOneClearError(string template, string text)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => Template.Parse(template).Format(Sample()));

        Assert.Contains(text, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', error.Message);
    }

    [Fact]
    public async Task List_Templates_UseColumnsAndObjects()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(Sample());

        Assert.Equal(
            "web 0/2 replicated busybox:local\n",
            (await manager.CtlAsync("service", "ls", "--format", "{{.Name}} {{.Replicas}} {{.Mode}} {{.Spec.Task.Container.Image}}"))
                .Succeeded()
                .Output
        );
        Assert.Equal(
            "Name  Image\n----  -----\nweb   busybox:local\n",
            (await manager.CtlAsync("service", "ls", "--format", "table {{.Name}}\\t{{.Image}}")).Succeeded().Output
        );
        Assert.Equal(
            "{\"ID\":\"s1\",\"Name\":\"web\",\"Image\":\"busybox:local\",\"Replicas\":\"0/2\",\"Mode\":\"replicated\",\"Ports\":\"\"}\n",
            (await manager.CtlAsync("service", "ls", "--format", "{{json .}}")).Succeeded().Output
        );
        string json = (await manager.CtlAsync("service", "ls", "--output", "json")).Succeeded().Output;
        Assert.Contains("\"id\": \"s1\"", json, StringComparison.Ordinal);
        (await manager.CtlAsync("service", "ls", "--format", "{{.Nothing}}")).FailedWith("unknown field 'Nothing'");
        (await manager.CtlAsync("service", "ls", "--format", "xml")).FailedWith("use json, text, or a template such as '{{.ID}}");
    }

    [Fact]
    public async Task List_NamesOfDocker_AreColumns_AndAMistakeListsTheColumns()
    {
        await using TestManager manager = await TestManager.StartAsync();
        manager.Input = "data";
        (await manager.CtlAsync("secret", "create", "password")).Succeeded();
        await manager.PutAsync(Sample());
        await manager.PutAsync(TestObjects.Task("t1", Sample()));

        Assert.Equal(
            "web.1 busybox:local\n",
            (await manager.CtlAsync("task", "ls", "--format", "{{.Name}} {{.Image}}")).Succeeded().Output
        );
        Assert.Matches(
            "^password .* ago\n$",
            (await manager.CtlAsync("secret", "ls", "--format", "{{.Name}} {{.CreatedAt}}")).Succeeded().Output
        );
        (await manager.CtlAsync("secret", "ls", "--format", "{{.Age}}")).FailedWith(
            "unknown field 'Age'. Available columns: ID, Name, Driver, Created, CreatedAt, UpdatedAt. Use --format json to see more fields"
        );
    }

    private static Service Sample()
    {
        Service service = TestObjects.Service();
        service.Spec.Annotations.Labels.Add(new Dictionary<string, string> { ["c"] = "x\"y", ["a.b"] = "1" });
        service.Spec.Task.Container.Env.Add(["A=1", "B=2"]);
        return service;
    }
}
